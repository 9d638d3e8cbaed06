# A Sidekiq application. Used by script_apps.py.
#
# A worker requires this file. Run as a program, it submits jobs: ten for now, ten for a moment
# later and one for tomorrow.

require "sidekiq"

Redis.silence_deprecations = true # Debian's Sidekiq is older than its client library
Sidekiq.logger.level = Logger::WARN

# By default, the scheduler sleeps for ten seconds at the start and about five between polls.
Sidekiq.options[:poll_interval_average] = 0.1

class Note
  include Sidekiq::Worker

  def perform(text)
    Sidekiq.redis { |redis| redis.rpush("notes", text) }
  end
end

if $PROGRAM_NAME == __FILE__
  10.times do |n|
    Note.perform_async("now #{n}")
    Note.perform_in(0.5, "scheduled #{n}")
  end
  Note.perform_in(86_400, "tomorrow")
end

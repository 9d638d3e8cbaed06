# A Sidekiq application. Used by script_apps.py.
#
# A worker requires this file. Run as a program, it submits jobs: ten for now, ten for a moment
# later and one for tomorrow.

require "sidekiq"

Sidekiq.logger.level = Logger::WARN
if Sidekiq::VERSION.to_i < 7
  Redis.silence_deprecations = true # Debian 12's Sidekiq is older than its client library
  options = Sidekiq.options
else
  options = Sidekiq.default_configuration
end

# By default, the scheduler sleeps for ten seconds at the start and about five between polls.
options[:poll_interval_average] = 0.1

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

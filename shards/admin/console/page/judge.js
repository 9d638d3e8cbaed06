// What INFO and HEALTH say about the node itself, and the figures about all: `faults`, which make requests fail, and `warnings`.
import { count, percent, plural, seconds, size } from './format.js';

export const NEARLY_FULL = 0.9;
const DISK_WARNING_PERCENT = 80; // GF_DISK_WARNING_PERCENT
const WAIT_WARNING_PERCENT = 50;
const CERTIFICATE_WARNING_S = 7 * 86400;
const BACKUP_WARNING_S = 26 * 3600;
const COLD_USABLE = 0.8; // GF_COLD_FULL_PERCENT
const COLD_KEYS_WARNING = 2 / 3; // of maxmemory
const HINTS_WARNING = 0.8; // of their limit
const LAG_WARNING_MS = 60_000;

const REFUSALS = {
  memory: 'its memory is full, or that of a node with its copies',
  disk: 'its disk is full, or that of a node with its copies',
  hints: 'too many changes wait for a feed or for the other site',
  script: 'a script runs for too long',
  replica: 'it follows another server',
};

// An older node reports no cause.
export const refusal = (node, cause = 'no') => cause !== 'no' && `${node} refuses writes: ${REFUSALS[cause] ?? cause}.`;

// NaN without cold-size.
export const coldShare = info => info.cold_used_bytes / (COLD_USABLE * info.cold_file_bytes);

export const lastBackup = info => info.last_backup_age_sec < 0 ? 'none since the start' : `${seconds(info.last_backup_age_sec)} ago`;

function sourceNote(info) {
  const progress = info.source_links > 0 && ({
    receiving: `${size(info.source_snapshot_bytes)} so far`,
    loading: `${count(info.source_loaded_keys)} of ${count(info.source_snapshot_keys)} keys`,
  }[info.source_state] ?? `${size(info.source_lag_bytes)} behind`);
  const words = [info.source_state, progress, info.source_error].filter(Boolean).join(', ');
  return `Read-only replica of ${info.source_host}:${info.source_port}: ${words}.`;
}

const unescaped = text => String(text).replace(/%(2C|3D|25)/g, decodeURIComponent);

// The feeds and the other site. A limited user is told neither streams nor errors.
export const destinations = info => info.rows(/hints_to_(.+)/).map(it => ({
  ...it,
  name: it.id === 'site' ? 'the other site' : 'stream' in it ? `the feed ${unescaped(it.stream)}` : it.id,
  error: it.failing ? unescaped(it.error ?? 'delivery fails') : '',
  isNearlyFull: it.bytes > HINTS_WARNING * it.limit,
}));

const hintWarnings = it => [
  it.lag_ms > LAG_WARNING_MS && `Changes have waited ${seconds(it.lag_ms / 1000)} for ${it.name}.`,
  it.isNearlyFull && `The changes for ${it.name} are at ${percent(it.bytes / it.limit)} of hints-max-size. At the limit, writes fail.`,
];

export function ownWarnings(info) {
  const unsaved = info.last_backup_age_sec < 0 ? info.uptime_in_seconds : info.last_backup_age_sec;
  const left = info.tls_server_cert_expires_in_seconds;
  return [
    info.maxmemory_wait_perc > WAIT_WARNING_PERCENT &&
      `Commands wait for memory ${percent(info.maxmemory_wait_perc / 100)} of the time.`,
    info.aof_enabled && unsaved > BACKUP_WARNING_S && `No backup has run for ${seconds(unsaved)}.`,
    ...destinations(info).flatMap(hintWarnings),
    info.source_state && sourceNote(info),
    info.source_index_failures > 0 &&
      `${plural(info.source_index_failures, 'failure')} in following the source's indexes. First, ${info.source_index_error}.`,
    info.connected_clients > NEARLY_FULL * info.maxclients && 'Connections are close to maxclients.',
    left > 0 && left < CERTIFICATE_WARNING_S && `The certificate expires in ${seconds(left)}.`,
  ].filter(Boolean);
}

// Each voter counts those that it reaches. The best count is that of the side which keeps the map.
const bestVoter = nodes => nodes.filter(it => it.map_voters).sort((a, b) => b.map_voters_well - a.map_voters_well)[0];

const votersText = it =>
  `${it.map_voters_well} of the map's ${it.map_voters} voters are well, and ${it.map_voters_spare || 'no'} more may fail.`;

// These two take the figures of all nodes. The voters get either the note or a warning.
export function votersNote(nodes) {
  const it = bestVoter(nodes);
  return it && it.map_voters_well === it.map_voters ? votersText(it) : '';
}

const memoryWarnings = it => [
  it.maxmemory_full_perc > 100 * NEARLY_FULL &&
    `${it.name} is at ${percent(it.maxmemory_full_perc / 100)} of maxmemory. At the limit, writes fail.`,
  coldShare(it) > NEARLY_FULL && !it.evicts &&
    `${it.name} is at ${percent(coldShare(it))} of what cold-size can hold. At the limit, writes fail.`,
  it.maxmemory > 0 && it.cold_keys_bytes > COLD_KEYS_WARNING * it.maxmemory &&
    `The keys of values on disk take ${percent(it.cold_keys_bytes / it.maxmemory)} of maxmemory on ${it.name}, and leave little for hot values.`,
  it.cold_errors > 0 && `The disk of cold-dir on ${it.name} has had ${plural(it.cold_errors, 'error')}.`,
];

export const marginWarnings = nodes => [
  ...nodes.flatMap(memoryWarnings),
  ...nodes.filter(it => it.disk_full_perc >= DISK_WARNING_PERCENT).map(it =>
    `${it.name} is at ${percent(it.disk_full_perc / 100)} of what its disk can hold. ${size(it.disk_room)} are left until writes fail.`),
  bestVoter(nodes)?.map_voters_well < bestVoter(nodes)?.map_voters && `Only ${votersText(bestVoter(nodes))}`,
].filter(Boolean);

export const ownFaults = (info, health) => [
  health.message?.startsWith('NOTREADY') && `${health.message.replace('NOTREADY', 'Not ready:')}.`,
  info.restore_unfinished && 'A restore is unfinished, so the data is not whole.',
  info.aof_last_write_status === 'err' ? 'The disk is full, so writes fail.' : refusal('This node', info.refuses_writes),
  info.tls_server_cert_expires_in_seconds === 0 && 'The certificate has expired.',
].filter(Boolean);

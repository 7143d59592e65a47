#include "cluster/metadata/client_state.h"

#include <fmt/format.h>

#include <algorithm>

#include "cluster/metadata/records.h"

namespace warren::metadata {

const ClientStateEntry* ClientState::find(std::string_view key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? nullptr : &found->second;
}

std::uint64_t ClientState::bytes(char kind) const {
  const auto found = bytes_.find(kind);
  return found == bytes_.end() ? 0 : found->second;
}

std::uint64_t ClientState::count(char kind) const {
  const auto found = counts_.find(kind);
  return found == counts_.end() ? 0 : found->second;
}

std::uint64_t ClientState::bytes_of(const ClientStateEntry& entry) {
  constexpr std::uint64_t kNodes = 256;  // of the map and of an index
  return kNodes + entry.vhost.size() + 3 * entry.key.size() + entry.value.size();
}

void ClientState::put(ClientStateEntry entry) {
  erase(entry.key);
  if (entry.holder != 0) by_holder_.emplace(entry.holder, entry.key);
  if (entry.due_ms != 0) by_due_.emplace(entry.due_ms, entry.key);
  bytes_[entry.key.front()] += bytes_of(entry);
  ++counts_[entry.key.front()];
  std::string key = entry.key;
  entries_.emplace(std::move(key), std::move(entry));
}

bool ClientState::erase(std::string_view key) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return false;
  const ClientStateEntry& entry = found->second;
  if (entry.holder != 0) by_holder_.erase({entry.holder, entry.key});
  if (entry.due_ms != 0) by_due_.erase({entry.due_ms, entry.key});
  bytes_[entry.key.front()] -= bytes_of(entry);
  --counts_[entry.key.front()];
  entries_.erase(found);
  return true;
}

// ---- the command --------------------------------------------------------------------------------

namespace {

bool is_valid_entry(const ClientStateEntry& entry) {
  return !entry.key.empty() && entry.revision != 0;
}

/// Returns the limit that keeps the entry out, or null. An entry may always be replaced.
const EntryLimit* limit_against(const ClientState& state, const ChangeClientState& change,
                                const ClientStateEntry& entry) {
  for (const EntryLimit& limit : change.limits)
    if (limit.kind == entry.key.front() && state.count(limit.kind) >= limit.most &&
        state.find(entry.key) == nullptr)
      return &limit;
  return nullptr;
}

}  // namespace

std::string full_client_state_text(std::string_view vhost, const EntryLimit& limit) {
  return fmt::format("vhost '{}' has reached its limit of {} {}", vhost, limit.most,
                     limit.kind == kRetainedEntry ? "retained messages (max-retained-messages)"
                                                  : "MQTT sessions (max-mqtt-sessions)");
}

Result<Applied> apply_client_state(Vhost* vhost, const ChangeClientState& change) {
  if (vhost == nullptr)
    return make_error(Errc::not_found, fmt::format("no vhost '{}'", change.vhost));
  if (!std::ranges::all_of(change.put, is_valid_entry))
    return make_error(Errc::invalid_argument, "client state needs a key and a revision");
  ClientState& state = vhost->client_state;
  for (const auto& [key, revision] : change.expect) {
    const ClientStateEntry* entry = state.find(key);
    if ((entry == nullptr ? 0 : entry->revision) != revision)
      return make_error(Errc::conflict, "the client's state has been changed in the meantime");
  }
  for (const ClientStateEntry& entry : change.put)
    if (const EntryLimit* limit = limit_against(state, change, entry); limit && !limit->leaves_out)
      return make_error(Errc::exhausted, full_client_state_text(change.vhost, *limit));
  Applied out;
  const auto erase = [&](const std::string& key) {
    if (state.erase(key))
      out.rows.push_back({row_key(ClientStateEntry{change.vhost, key}), std::nullopt});
  };
  for (const std::string& key : change.erase) erase(key);
  for (const std::string& prefix : change.erase_prefixes)
    for (auto at = state.lower_bound(prefix); at != state.end() && at->first.starts_with(prefix);)
      erase(std::string((at++)->first));
  for (const ClientStateEntry& entry : change.put) {
    if (const EntryLimit* limit = limit_against(state, change, entry); limit && limit->leaves_out)
      continue;
    RowObject object(entry);
    std::get<ClientStateEntry>(object).vhost = change.vhost;
    out.rows.push_back({row_key(object), row_value(object)});
    state.put(std::get<ClientStateEntry>(std::move(object)));
  }
  out.changed = !out.rows.empty();
  return out;
}

// ---- the stored form ----------------------------------------------------------------------------

void write(const ClientStateEntry& from, pb::ClientStateEntry& to) {
  to.set_vhost(from.vhost);
  to.set_key(from.key);
  to.set_revision(from.revision);
  to.set_holder(from.holder);
  to.set_due_ms(from.due_ms);
  to.set_value(from.value);
}

bool read(const pb::ClientStateEntry& from, ClientStateEntry& to) {
  to = {from.vhost(), from.key(), from.revision(), from.holder(), from.due_ms(), from.value()};
  return is_valid_entry(to);
}

void write(const ChangeClientState& from, pb::ChangeClientState& to) {
  to.set_vhost(from.vhost);
  for (const auto& [key, revision] : from.expect) {
    pb::ClientStateEntry& expected = *to.add_expect();
    expected.set_key(key);
    expected.set_revision(revision);
  }
  for (const std::string& key : from.erase) to.add_erase(key);
  for (const std::string& prefix : from.erase_prefixes) to.add_erase_prefixes(prefix);
  for (const ClientStateEntry& entry : from.put) write(entry, *to.add_put());
  for (const EntryLimit& limit : from.limits) {
    pb::EntryLimit& written = *to.add_limits();
    written.set_kind(static_cast<unsigned char>(limit.kind));
    written.set_most(limit.most);
    written.set_leaves_out(limit.leaves_out);
  }
}

Command read_client_state(const pb::ChangeClientState& from) {
  ChangeClientState change{from.vhost()};
  for (const auto& expected : from.expect())
    change.expect.emplace_back(expected.key(), expected.revision());
  change.erase.assign(from.erase().begin(), from.erase().end());
  change.erase_prefixes.assign(from.erase_prefixes().begin(), from.erase_prefixes().end());
  // An invalid entry is refused when the command is applied.
  for (const auto& entry : from.put()) (void)read(entry, change.put.emplace_back());
  for (const auto& limit : from.limits())
    change.limits.push_back({static_cast<char>(limit.kind()), limit.most(), limit.leaves_out()});
  return change;
}

}  // namespace warren::metadata

#pragma once
// State that a protocol keeps for its clients beyond a connection and beyond a node, such as MQTT's
// sessions and retained messages. Each virtual host has one table of it. The catalogue does not
// look into the values. Pure.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::metadata {

/// The kinds of entries whose number a virtual host may limit.
inline constexpr char kSessionEntry = 's', kRetainedEntry = 'r';

struct ClientStateEntry {
  std::string vhost;
  std::string key;            ///< its first byte is the kind of the entry
  std::uint64_t revision{0};  ///< chosen by the writer; never 0
  std::uint64_t holder{0};    ///< the member that is working with the entry; 0 = none
  std::uint64_t due_ms{0};    ///< the wall time at which it needs attention; 0 = never
  std::string value{};
  bool operator==(const ClientStateEntry&) const = default;
};

/// The number of entries of one kind at which a change may add no further one.
struct EntryLimit {
  char kind{0};
  std::uint64_t most{0};
  bool leaves_out{false};  ///< the change is made without the new entry, and does not fail
};

std::string full_client_state_text(std::string_view vhost, const EntryLimit& limit);

/// Changes several entries at once: first the erasures, then `put`. It fails with `conflict` unless
/// each key in `expect` has that revision, where 0 means that the key is absent. It fails with
/// `exhausted` if it would add an entry beyond one of its `limits`.
struct ChangeClientState {
  std::string vhost;
  std::vector<std::pair<std::string, std::uint64_t>> expect{};
  std::vector<std::string> erase{};
  std::vector<std::string> erase_prefixes{};
  std::vector<ClientStateEntry> put{};  ///< their `vhost` is ignored
  std::vector<EntryLimit> limits{};
};

/// Invariant: the indexes and the sizes describe exactly the entries.
class ClientState {
 public:
  using Entries = std::map<std::string, ClientStateEntry, std::less<>>;
  using Index = std::set<std::pair<std::uint64_t, std::string>>;
  using key_type = Entries::key_type;
  using value_type = Entries::value_type;

  const ClientStateEntry* find(std::string_view key) const;
  Entries::const_iterator begin() const { return entries_.begin(); }
  Entries::const_iterator end() const { return entries_.end(); }
  Entries::const_iterator lower_bound(std::string_view key) const {
    return entries_.lower_bound(key);
  }
  Entries::const_iterator upper_bound(std::string_view key) const {
    return entries_.upper_bound(key);
  }
  /// The keys of the entries that have a holder, and of those that have a time.
  const Index& by_holder() const { return by_holder_; }
  const Index& by_due() const { return by_due_; }
  /// The approximate memory of the entries of one kind.
  std::uint64_t bytes(char kind) const;
  std::uint64_t count(char kind) const;
  static std::uint64_t bytes_of(const ClientStateEntry& entry);

  /// Requires: the key is not empty.
  void put(ClientStateEntry entry);
  /// Returns false if there is no such entry.
  bool erase(std::string_view key);

  bool operator==(const ClientState& other) const { return entries_ == other.entries_; }

 private:
  Entries entries_;
  Index by_holder_, by_due_;
  std::map<char, std::uint64_t> bytes_, counts_;
};

}  // namespace warren::metadata

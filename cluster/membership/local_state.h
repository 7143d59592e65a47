#pragma once
// What a node itself knows of its identity and its cluster, in one file of its data directory. The
// catalogue is the truth while the app runs; this is what is known without it: whom to call at start,
// and what to answer while the app is stopped. RAM nodes keep nothing else on disc.

#include "base/clock.h"
#include "base/encoding.h"
#include "base/result.h"
#include "cluster/metadata/types.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace warren::membership {

inline constexpr std::size_t kIdBytes = 16;
inline constexpr std::size_t kFormerlyMost = 16;
inline constexpr std::size_t kLeftBehindMost = 256;
/// Why a node keeps the store that it gives up; the word becomes part of the folder's name.
inline constexpr const char* kDamagedStore = "damaged";
inline constexpr const char* kKeptStore = "kept";

/// The kind of member that a node is. A plain `true` means a RAM node, and `false` a disc node.
struct NodeType {
  NodeType(bool is_ram = false) : ram(is_ram) {}
  /// "ram", "witness", or else a disc node.
  static NodeType named(std::string_view name) {
    NodeType type(name == "ram");
    type.witness = name == "witness";
    return type;
  }
  const char* name() const { return witness ? "witness" : ram ? "ram" : "disc"; }
  bool holds_copies() const { return !ram && !witness; }
  bool operator==(const NodeType&) const = default;

  bool ram{false};
  bool witness{false};
};

/// How a cluster began. A node that joins receives this from the member that admits it.
struct Founding {
  Millis at_ms{0};  ///< Unix time; 0 if an earlier release founded the cluster
  /// The peers that were silent at the founding and have not answered since. They may belong to an older cluster.
  std::vector<std::string> unheard{};
  bool operator==(const Founding&) const = default;
};

/// Invariants: `node_id` has 16 bytes; a founded cluster has an id of 16 bytes and lists this node.
struct LocalState {
  std::string node_id;
  std::uint64_t incarnation{0};  ///< grows with each start of the process
  std::string cluster_id;        ///< "" = never founded or joined anything
  std::string cluster_name;
  bool ram{false};
  bool witness{false};
  /// The data belong to a cluster that was left: wipe them before anything else. Survives a crash
  /// between the decision and the wiping.
  bool wipe{false};
  /// With `wipe`: the store is renamed instead of deleted. kDamagedStore, kKeptStore, or empty.
  std::string keep_store;
  /// This node's store holds the metadata group: if it is found missing, it was lost.
  bool synced{false};
  /// The node id under which a join was begun, and the cluster that was asked, which may list it by now;
  /// that one is asked again with the same id after a crash, any other with another.
  std::string joining_as;
  std::string joining_cluster;
  /// An operator's last resort (recovery.h), for the next start: go on without the others, ...
  bool force_boot{false};
  std::vector<std::string> forget;  ///< ... or without these, by name
  /// The next start takes the metadata group over for this node alone, and takes everybody who is not in `members` off its list.
  bool taking_over{false};
  /// This node took over for several survivors, and some queues may still lack a leader.
  bool recovers_queues{false};
  /// This node handed its vote over, or is about to: the others may have gone on without it. Until it is a voter
  /// again it does not go on without them.
  bool rested{false};
  /// This node votes on the metadata again, but a copy of a queue may not have learned yet that its vote was taken away.
  bool rested_copies{false};
  /// Ids that this cluster had before some of its nodes went on without the others, the newest last: a listed node that
  /// knows one of them still belongs here.
  std::vector<std::string> formerly;
  /// Node ids that forced starts removed, the newest last. An old checkpoint of the catalogue may still list them.
  std::vector<std::string> left_behind;
  std::vector<metadata::MemberDef> members;  ///< as last known, this node among them
  std::vector<std::string> flags;  ///< feature flags that are on, as last known
  std::string release;             ///< the one that used the data directory last; "" = of before this was kept
  Founding founding;
  /// A node of an older cluster that this node has met (older_cluster_watch.h). While it is set, the broker does not
  /// start, and a reset keeps the store aside.
  std::string older_cluster_node;

  NodeType type() const { return witness ? NodeType::named("witness") : NodeType(ram); }
  bool founded() const { return !cluster_id.empty(); }
  bool alone() const { return members.size() <= 1; }
  bool operator==(const LocalState&) const = default;
};

/// Old and new names of members, in this node's own list; the cluster's list follows when the renamed nodes start.
/// Errors: not_found when the first of a pair is no member; conflict when two would have one name.
Result<void> rename_members(LocalState& state, const std::vector<std::pair<std::string, std::string>>& names);

/// Of the next run. A restored backup must not use the number of a later run again: the groups would take its first messages for
/// ones that they have, and confirm them. So it follows the clock, and `chance` sets it apart where the clock does not. A run
/// that gets a lower number than one before it learns that from the other members (Node::outrun).
std::uint64_t next_incarnation(std::uint64_t last, Millis wall_ms, std::uint32_t chance);
/// The number by which consensus knows a node: the first 8 bytes of its id, never 0.
std::uint64_t member_number(std::string_view node_id);
/// The number of a cluster, in the same way.
inline std::uint64_t cluster_number(std::string_view cluster_id) { return member_number(cluster_id); }

/// Random bytes of an id whose number is not 0. `random` fills 16 bytes.
std::string make_id(const std::function<void(char*, std::size_t)>& random);

using warren::from_hex;
using warren::to_hex;

std::string encode(const LocalState& state);
/// Errors: corruption, unsupported (a newer format), each naming what is wrong.
Result<LocalState> decode(std::string_view text);

/// The right to write a data directory's state: held by a node for its life, by a tool while it changes the
/// state of a stopped one. The kernel lets go of it however the holder ends.
class StateLock {
 public:
  /// Errors: conflict when another process holds it; io.
  static Result<StateLock> take(const std::string& data_dir);
  StateLock() = default;
  ~StateLock();
  StateLock(StateLock&& from) noexcept : fd_(std::exchange(from.fd_, -1)) {}
  StateLock& operator=(StateLock&& from) noexcept {
    std::swap(fd_, from.fd_);
    return *this;
  }

 private:
  explicit StateLock(int fd) : fd_(fd) {}
  int fd_{-1};
};

/// The file of a data directory. One thread writes at a time.
class StateFile {
 public:
  explicit StateFile(std::string data_dir) : directory_(std::move(data_dir)) {}

  std::string path() const { return directory_ + "/cluster.json"; }
  /// Nothing when there is none yet. Errors: io, corruption (never read as "nothing here").
  Result<std::optional<LocalState>> read() const;
  /// Written aside, synced, moved, directory synced: a crash leaves the old or the new one. Keeps the
  /// owner of the old one, since a tool may write it as another user.
  Result<void> write(const LocalState& state) const;

 private:
  std::string directory_;
};

}  // namespace warren::membership

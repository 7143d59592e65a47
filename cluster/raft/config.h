#pragma once
// Membership of a group as a value, its encoding, and which step leads from one to another.

#include "base/result.h"
#include "cluster/raft/types.h"

#include <algorithm>
#include <compare>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace warren::raft {

inline constexpr std::size_t kMaxMembers = 64;  ///< voters of a group
inline constexpr std::size_t kMaxLearners = 128;

/// Who votes and who listens. Invariants: each list ascending and without repeats; no learner
/// votes; `outgoing` (the old voters while two memberships overlap) is empty unless joint.
struct Config {
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing;
  std::vector<NodeId> learners;

  bool joint() const { return !outgoing.empty(); }
  /// Nobody else belongs to it.
  bool single() const { return voters.size() == 1 && learners.empty() && !joint(); }
  /// True in either half of a joint membership.
  bool is_voter(NodeId node) const {
    return contains(voters, node) || contains(outgoing, node);
  }
  bool is_member(NodeId node) const { return is_voter(node) || contains(learners, node); }
  /// All members once, ascending.
  std::vector<NodeId> members() const;

  auto operator<=>(const Config&) const = default;

  static bool contains(const std::vector<NodeId>& in, NodeId node) {
    return std::binary_search(in.begin(), in.end(), node);
  }
};

/// A membership of `voters` and `learners` in any order, with repeats removed.
Config make_config(std::vector<NodeId> voters, std::vector<NodeId> learners = {});
/// Errors: invalid_argument naming the broken invariant.
Result<void> check_config(const Config& config);

std::string encode_config(const Config& config);
/// Errors: corruption, unsupported (foreign version).
Result<Config> decode_config(std::string_view bytes);

/// The configuration to append now in order to reach `target`: itself when at most one voter
/// differs, else the joint one. Source: Raft thesis 4.1 and 4.3.
/// Errors: invalid_argument (invalid, empty or joint target), conflict (a change is under way).
Result<Config> next_config(const Config& current, const Config& target);
/// The configuration that ends a joint one.
Config leave_joint(const Config& joint);

/// A membership as groups keep it: a node has thousands of them and few memberships, which they share.
class KeptConfig {
 public:
  KeptConfig() : config_(none()) {}
  KeptConfig(Config config);
  // No moves: nothing is left without one.
  KeptConfig(const KeptConfig&) = default;
  KeptConfig& operator=(const KeptConfig&) = default;
  ~KeptConfig() = default;

  operator const Config&() const { return *config_; }
  const Config& operator*() const { return *config_; }
  const Config* operator->() const { return config_.get(); }
  bool operator==(const KeptConfig& other) const { return config_ == other.config_ || *config_ == *other.config_; }

 private:
  static const std::shared_ptr<const Config>& none();

  std::shared_ptr<const Config> config_;  ///< never null
};

/// The place a log starts from: everything up to `index` is in the state machine's checkpoint.
struct LogBase {
  Index index{0};
  Term term{0};
  KeptConfig config;      ///< in force at `index`
  Index config_index{0};  ///< of the entry that brought it

  bool operator==(const LogBase&) const = default;
};

}  // namespace warren::raft

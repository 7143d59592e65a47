#pragma once
// The damaged queues of a cluster, put together from the rows that its nodes report. Pure.

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace warren::server {

using LossRows = std::vector<boost::json::object>;

/// These columns pass only between the nodes. They are absent unless they are true.
inline constexpr std::string_view kFollowsColumn = "follows", kConflictColumn = "conflict";

/// The results of a queue that is no longer damaged, although no node has reported its repair.
inline constexpr std::string_view kDeletedResult = "the queue was deleted",
                                  kUncertainResult = "lost, or repaired from another copy";

LossRows with_result(LossRows rows, std::string_view result);

/// Nodes answer at different times, so a queue may have two leaders in their answers, or none.
/// Invariant: each queue that any node reports is listed once, with the rows of a single node.
class LossSurvey {
 public:
  enum class Standing : std::uint8_t {
    follows,  ///< Only copies that do not decide about the queue have reported it.
    blocked,  ///< The queue cannot go on.
    ready,    ///< The node has given a token.
  };
  struct Queue {
    std::string node;
    Standing standing{Standing::follows};
    std::string token;
    bool has_conflict{false};  ///< a repair has failed, and may succeed when it is repeated
    LossRows rows;
  };

  /// Takes all rows of one node.
  void add(const std::string& node, const LossRows& rows);
  void add_silent(std::string node_and_reason) { silent_.push_back(std::move(node_and_reason)); }

  /// Whether the deciding node of every queue has reported it.
  bool is_settled() const;
  const std::map<std::string, Queue>& queues() const { return queues_; }
  const std::vector<std::string>& silent() const { return silent_; }

 private:
  std::map<std::string, Queue> queues_;
  std::vector<std::string> silent_;
};

/// The state of a repair of many queues between two attempts.
struct RepairProgress {
  std::map<std::string, LossSurvey::Queue> open{};  ///< with the agreed tokens
  std::map<std::string, LossRows> results{};        ///< the newest rows of each queue
  std::vector<std::string> silent{};

  /// Keeps the open queues that can still be repaired as agreed, and notes the nodes that decide.
  void follow_leaders(const LossSurvey& survey,
                      const std::function<bool(const std::string& queue)>& exists);
};

}  // namespace warren::server

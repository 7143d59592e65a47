#pragma once
// The frames with which nodes find out that a store has gone back in time, and compare their logs
// afterwards. They travel beside the frames of frame.h, and begin with other bytes.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "cluster/raft/config.h"
#include "cluster/replica/stamps/store_history.h"

namespace warren::replica {

inline constexpr std::size_t kLogsPerPage = 256;

/// A node's answer to the mark that another node keeps of it.
enum class MarkVerdict : std::uint8_t {
  none,        ///< The node has not seen the mark yet.
  sound,       ///< Its store contains that write.
  outdated,    ///< Its store lacks writes, so it leads no queue and votes for none.
  superseded,  ///< Its store lacks that write, but it has gone on, and the other node must yield.
  abandoned,   ///< Its store is no longer used.
};

struct StampReport {
  std::uint64_t to_run{0};  ///< the receiver's newest run that the sender has heard
  Stamp stamp;              ///< the sender's last write that is durable
  Stamp mark;               ///< the receiver's newest stamp that the sender has heard
  MarkVerdict verdict{MarkVerdict::none};
  bool wants_answer{false};
  bool has_leader{false};     ///< The sender knows a leader of the metadata.
  bool mark_is_fresh{false};  ///< The sender has been running since it heard that stamp.
  bool abstains_on_metadata{false}, abstains_on_queues{false};  ///< as raft::Options::abstainers
};

/// Names a copy by its group and the end of its log.
struct CopyEnd {
  storage::GroupUid group{0};
  raft::LogEnd end;
};

/// Asks for the logs of the groups whose uids follow `after`.
struct LogRequest {
  std::uint64_t round{0};
  storage::GroupUid after{0};
  std::vector<CopyEnd> take_over;  ///< copies that the receiver must first make the only voter
};

/// The durable part of a copy's log.
struct LogReport {
  CopyEnd copy;
  raft::Index config_index{0};
  raft::Config config;
  bool leads{false};
  raft::Term term{0};  ///< the copy's current term, which may have no entry yet
};

struct LogPage {
  std::uint64_t round{0};
  storage::GroupUid upto{0};  ///< The page has all of the sender's groups up to this uid.
  std::vector<LogReport> logs;
};

struct RollbackFrame {
  using Payload = std::variant<StampReport, LogRequest, LogPage>;
  std::uint64_t cluster{0};
  raft::NodeId to{};
  std::uint64_t run{0};  ///< the sender's incarnation
  Payload payload;
};

bool is_rollback_frame(std::string_view bytes);
/// Requires: no list has more than kLogsPerPage elements.
std::string encode_rollback_frame(const RollbackFrame& frame);
/// Errors: corruption, unsupported. Safe on any bytes.
Result<RollbackFrame> decode_rollback_frame(std::string_view bytes);

}  // namespace warren::replica

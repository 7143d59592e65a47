#include "cluster/replica/stamps/rollback_frame.h"

#include <utility>

#include "base/bytes.h"
#include "cluster/replica/stamps/node_frame_head.h"

namespace warren::replica {
namespace {

constexpr NodeFrameFormat kRollbackFormat{"rollback", "WS", 1};
enum RollbackKind : std::uint8_t { kStampReport, kLogRequest, kLogPage };

void put_copy_end(ByteWriter& out, const CopyEnd& copy) {
  for (const std::uint64_t number : {copy.group, copy.end.term, copy.end.index}) out.u64(number);
}

CopyEnd take_copy_end(ByteReader& in) { return {in.u64(), {in.u64(), in.u64()}}; }

std::size_t take_page_size(ByteReader& in) {
  const std::size_t count = in.u16();
  if (count > kLogsPerPage) in.fail();
  return in.ok() ? count : 0;
}

void put_rollback_payload(ByteWriter& out, const StampReport& report) {
  for (const std::uint64_t number :
       {report.to_run, report.stamp.run, report.stamp.count, report.mark.run, report.mark.count})
    out.u64(number);
  out.u8(static_cast<std::uint8_t>(report.verdict));
  for (const bool fact : {report.wants_answer, report.has_leader, report.mark_is_fresh,
                          report.abstains_on_metadata, report.abstains_on_queues})
    out.u8(fact ? 1 : 0);
}

void put_rollback_payload(ByteWriter& out, const LogRequest& request) {
  out.u64(request.round);
  out.u64(request.after);
  out.u16(static_cast<std::uint16_t>(request.take_over.size()));
  for (const CopyEnd& copy : request.take_over) put_copy_end(out, copy);
}

void put_rollback_payload(ByteWriter& out, const LogPage& page) {
  out.u64(page.round);
  out.u64(page.upto);
  out.u16(static_cast<std::uint16_t>(page.logs.size()));
  for (const LogReport& log : page.logs) {
    put_copy_end(out, log.copy);
    out.u64(log.config_index);
    out.str32(raft::encode_config(log.config));
    out.u8(log.leads ? 1 : 0);
    out.u64(log.term);
  }
}

StampReport take_stamp_report(ByteReader& in) {
  StampReport report{in.u64(), {in.u64(), in.u64()}, {in.u64(), in.u64()}};
  report.verdict = static_cast<MarkVerdict>(in.u8());
  if (report.verdict > MarkVerdict::abandoned) in.fail();
  for (bool* fact : {&report.wants_answer, &report.has_leader, &report.mark_is_fresh,
                     &report.abstains_on_metadata, &report.abstains_on_queues})
    *fact = in.u8() != 0;
  return report;
}

LogRequest take_log_request(ByteReader& in) {
  LogRequest request{in.u64(), in.u64(), {}};
  for (std::size_t left = take_page_size(in); left > 0; --left)
    request.take_over.push_back(take_copy_end(in));
  return request;
}

LogPage take_log_page(ByteReader& in) {
  LogPage page{in.u64(), in.u64(), {}};
  for (std::size_t left = take_page_size(in); left > 0 && in.ok(); --left) {
    LogReport& log = page.logs.emplace_back();
    log.copy = take_copy_end(in);
    log.config_index = in.u64();
    if (auto config = raft::decode_config(in.str32()))
      log.config = std::move(*config);
    else
      in.fail();
    log.leads = in.u8() != 0;
    log.term = in.u64();
    if (log.term > raft::kMaxTerm) in.fail();
  }
  return page;
}

}  // namespace

bool is_rollback_frame(std::string_view bytes) { return bytes.starts_with(kRollbackFormat.magic); }

std::string encode_rollback_frame(const RollbackFrame& frame) {
  std::string bytes = kRollbackFormat.encode(
      {static_cast<std::uint8_t>(frame.payload.index()), frame.cluster, frame.to, frame.run});
  ByteWriter out(bytes);
  std::visit([&out](const auto& payload) { put_rollback_payload(out, payload); }, frame.payload);
  return bytes;
}

Result<RollbackFrame> decode_rollback_frame(std::string_view bytes) {
  ByteReader in(bytes);
  const auto head = kRollbackFormat.take_head(in);
  if (!head) return head.error();
  RollbackFrame frame{head->cluster, head->to, head->subject, {}};
  switch (head->kind) {
    case kStampReport: frame.payload = take_stamp_report(in); break;
    case kLogRequest: frame.payload = take_log_request(in); break;
    case kLogPage: frame.payload = take_log_page(in); break;
    default: in.fail();
  }
  if (!in.ok() || !in.at_end()) return kRollbackFormat.error(Errc::corruption, "malformed");
  return frame;
}

}  // namespace warren::replica

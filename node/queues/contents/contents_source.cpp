#include "node/queues/contents/contents_source.h"

#include <algorithm>

#include "base/plumbing/hashes.h"

namespace warren::broker {

Result<MessageView> RunWalk::advance_to(Position p) {
  for (;;) {
    if (!MessageView::valid(rest_))
      return make_error(Errc::corruption, "a message in a log entry is not whole");
    const MessageView message(rest_.data());
    if (p < at_ + message.positions()) return message;
    at_ += message.positions();
    rest_.remove_prefix(message.record_size());
  }
}

/// FNV-1a of both ends of the record. Its header has the size and the time of arrival.
std::uint64_t fingerprint_of(const MessageView& message) {
  constexpr std::size_t kEndBytes = 512;
  const std::string_view record = message.record();
  const std::size_t bytes = std::min(kEndBytes, record.size());
  return fnv1a_64(record.substr(record.size() - bytes), fnv1a_64(record.substr(0, bytes))) | 1;
}

Result<std::uint64_t> fingerprint_at(ContentsSource& source, Position p) {
  auto run = source.run_of(p, 0);
  if (!run) return run.error();
  RunWalk walk(std::move(*run));
  if (!walk.reaches(p)) return std::uint64_t{0};
  const auto message = walk.advance_to(p);
  if (!message) return message.error();
  return fingerprint_of(*message);
}

}  // namespace warren::broker

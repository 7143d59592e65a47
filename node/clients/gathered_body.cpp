#include "node/clients/gathered_body.h"

#include <cstdint>
#include <utility>

#include "base/memory/free_pages.h"

namespace warren::broker {

void reserve_gathered(std::string& message, std::size_t more, std::size_t most) {
  constexpr std::size_t kGrownBytesMax = 64 << 10;
  const std::size_t size = message.size() + more;
  const bool is_known = most <= kLargeBodyBytes;
  if (size > (is_known ? kGrownBytesMax : kLargeBodyBytes) && message.capacity() < most)
    message.reserve(most);
}

GatheredBody::GatheredBody(MessageWriter& writer, Caller& caller,
                           std::vector<std::string_view> pieces, std::function<void()> done)
    : writer_(writer),
      flow_(caller.broker().flow()),
      alive_(caller.alive()),
      pieces_(std::move(pieces)),
      done_(std::move(done)) {}

std::weak_ptr<GatheredBody> GatheredBody::move_to(MessageWriter& writer, Caller& caller,
                                                  std::vector<std::string_view> pieces,
                                                  std::function<void()> done) {
  writer.room(writer.missing());  // The block gets its final size, and is not copied as it grows.
  const auto body =
      std::make_shared<GatheredBody>(writer, caller, std::move(pieces), std::move(done));
  body->flow_.when_room([body] { go_on(body); });
  return body;
}

void GatheredBody::go_on(const std::shared_ptr<GatheredBody>& body) {
  if (body->alive_.expired() || !body->done_) return;
  while (body->next_ < body->pieces_.size() && body->flow_.turn_has_room()) body->move_slice();
  if (body->next_ < body->pieces_.size()) return body->flow_.when_room([body] { go_on(body); });
  body->finish_now();
}

void GatheredBody::finish_now() {
  while (next_ < pieces_.size()) move_slice();
  if (done_) std::exchange(done_, nullptr)();
}

/// A slice ends at the end of a huge page, which can then be returned as a whole.
void GatheredBody::move_slice() {
  constexpr std::size_t kHugePageBytes = 2 << 20;
  std::string_view& piece = pieces_[next_];
  const std::size_t in_page = reinterpret_cast<std::uintptr_t>(piece.data()) % kHugePageBytes;
  const std::string_view slice = piece.substr(0, kHugePageBytes - in_page);
  if (!slice.empty()) writer_.append(slice);
  discard_pages(slice);
  flow_.count_bytes(slice.size());
  piece.remove_prefix(slice.size());
  if (piece.empty()) ++next_;
}

}  // namespace warren::broker

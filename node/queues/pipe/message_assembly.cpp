#include "node/queues/pipe/message_assembly.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

#include "node/queues/pipe/wire.h"

namespace warren::broker::pipe {

namespace {

/// The size of an operation can be read from this many of its first bytes.
constexpr std::size_t kOperationFrontBytes = 64;

/// Reads an operation up to its bytes, and returns their number; 0 for other kinds of operation.
std::uint64_t announced_bytes(Op op, In& in) {
  if (op == Op::block || op == Op::answer) {
    in.num();
    in.num();
    return in.num();
  }
  if (op != Op::deliver && op != Op::deliver_kept) return 0;
  in.num();
  take_delivery_head(in);
  In record = in;
  const std::string_view header = record.raw(sizeof(std::uint32_t));
  return record.ok() ? MessageView(header.data()).record_size() : 0;
}

}  // namespace

bool MessageAssembly::add(std::string_view payload, std::size_t most) {
  if (size_ + payload.size() > most) return false;
  const std::size_t before = std::exchange(size_, size_ + payload.size());
  if (before < kOperationFrontBytes && size_ >= kOperationFrontBytes) {
    text_.append(payload.substr(0, kOperationFrontBytes - before));
    payload.remove_prefix(kOperationFrontBytes - before);
    look_at_front(most);
  }
  append(payload);
  return true;
}

void MessageAssembly::look_at_front(std::size_t most) {
  In in(text_);
  const auto op = static_cast<Op>(in.u8());
  In numbers = in;
  const std::uint64_t bytes = announced_bytes(op, in);
  if (!in.ok() || bytes < kLargeBytes || bytes > most) return;
  const std::size_t head = in.offset();
  holds_records_ = op == Op::block;
  if (!holds_records_) {
    large_ = Block::make(head + bytes);
    return append(std::exchange(text_, {}));
  }
  std::string empty_block;
  Out out(empty_block);
  out.u8(static_cast<std::uint8_t>(op));
  out.num(numbers.num());
  out.num(numbers.num());
  out.text({});
  large_ = Block::make(bytes, kEntryFront);
  append(std::exchange(text_, std::move(empty_block)).substr(head));
}

void MessageAssembly::append(std::string_view bytes) {
  const std::size_t taken = large_ ? std::min(bytes.size(), large_->room()) : 0;
  if (taken != 0) std::memcpy(large_->append(taken), bytes.data(), taken);
  text_.append(bytes.substr(taken));
}

LinkMessage MessageAssembly::finish() {
  if (!large_) return {text_};
  // A message that ends within its records becomes an operation that is cut off, and is refused.
  if (holds_records_ && large_->room() != 0) return {std::string_view(text_).substr(0, 1)};
  if (holds_records_) return {text_, nullptr, large_};
  if (text_.empty()) return {large_->bytes(), large_};
  return {text_.insert(0, large_->bytes())};
}

}  // namespace warren::broker::pipe

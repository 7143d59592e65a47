#include "node/queues/logs/piecewise_read.h"

#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/varint.h"
#include "node/queues/queue/log_codec.h"

namespace warren::queue_logs {

namespace {

constexpr std::size_t kPieceHeadBytes = 2;  // version and kind
constexpr std::uint64_t kRecordBytesMax = std::uint64_t{1} << 30;

bool is_last_piece(const raft::Slice& piece) {
  return piece.bytes[1] == static_cast<char>(broker::codec::Kind::last_piece);
}

Error record_is_not_whole() {
  return make_error(Errc::corruption, "queue log: a large record is not whole");
}

}  // namespace

PiecewiseRead::PiecewiseRead(raft::Index index, raft::Slice last)
    : index_(index), last_(std::move(last)) {
  ByteReader in(last_.bytes.substr(kPieceHeadBytes));
  const std::uint64_t pieces = take_varint(in);
  if (!is_last_piece(last_) || !in.ok() || pieces >= index) return;
  pieces_left_ = pieces;
  last_.bytes = in.bytes(in.remaining());
}

Result<BlockRef> PiecewiseRead::step(const broker::FetchEntry& fetch) {
  if (pieces_left_ == 0) return record_is_not_whole();
  auto piece = fetch(index_ - pieces_left_);
  if (!piece) return piece.error();
  if (!broker::is_piece(*piece) || is_last_piece(*piece)) return record_is_not_whole();
  piece->bytes.remove_prefix(kPieceHeadBytes);
  if (!block_) {  // All pieces but the last have the same size.
    if (piece->size() > kRecordBytesMax / pieces_left_) return record_is_not_whole();
    block_ = Block::make(pieces_left_ * piece->size() + last_.size());
  }
  if (!append(*piece)) return record_is_not_whole();
  if (--pieces_left_ != 0) return BlockRef();
  if (!append(last_)) return record_is_not_whole();
  return std::move(block_);
}

bool PiecewiseRead::append(const raft::Slice& part) {
  if (part.size() > block_->room()) return false;
  for (const std::string_view bytes : {part.bytes, part.tail})
    bytes.copy(block_->append(bytes.size()), bytes.size());
  return true;
}

}  // namespace warren::queue_logs

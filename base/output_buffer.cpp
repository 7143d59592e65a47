#include "base/output_buffer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/assert.h"

namespace warren {

namespace {

// The first chunk is small, so that a connection with one reply in flight stays cheap. A busy
// connection gets large chunks, which need fewer writes.
constexpr std::size_t kSmallChunk = 4096 - sizeof(Block);
constexpr std::size_t kLargeChunk = 65536 - sizeof(Block);
constexpr std::size_t kKeptPieces = 8;

}  // namespace

void OutputBuffer::begin_piece(std::size_t n) {
  if (!tail_ || tail_->room() < n)
    tail_ = Block::make(std::max(n, size_ == 0 || is_memory_short() ? kSmallChunk : kLargeChunk));
  pieces_.push_back(Piece{{tail_, account_.get()}, tail_->data() + tail_->size(), 0});
}

void OutputBuffer::append(std::string_view bytes) {
  std::memcpy(reserve(bytes.size()), bytes.data(), bytes.size());
}

void OutputBuffer::append_shared(const BlockRef& keep, std::string_view bytes) {
  if (keep && PinnedBlock::is_wasteful(*keep, bytes.size(), account_.get())) [[unlikely]]
    return append(bytes);
  pieces_.push_back(Piece{{keep, account_.get()}, bytes.data(), bytes.size()});
  size_ += bytes.size();
}

std::size_t OutputBuffer::gather(std::span<std::string_view> pieces) const {
  std::size_t n = 0;
  for (const Piece& piece : std::span(pieces_).subspan(first_)) {
    if (n == pieces.size()) break;
    if (piece.size != 0) pieces[n++] = {piece.at, piece.size};
  }
  return n;
}

void OutputBuffer::consume(std::size_t n) {
  WARREN_ASSERT(n <= size_);
  size_ -= n;
  while (n > 0) {
    Piece& front = pieces_[first_];
    const std::size_t part = std::min(n, front.size);
    front.at += part;
    front.size -= part;
    n -= part;
    if (front.size == 0) pieces_[first_++].block = {};
  }
  if (size_ == 0) return clear();
  if (first_ < kKeptPieces || first_ < pieces_.size() / 2) return;
  pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(first_));
  first_ = 0;
}

void OutputBuffer::move_to(OutputBuffer& to, std::size_t n) {
  WARREN_ASSERT(n <= size_);
  to.count_in(account_);
  count_in(to.account_);
  if (n == size_ && to.empty()) return std::swap(*this, to);
  for (std::size_t left = n, i = first_; left > 0; ++i) {
    const std::string_view part(pieces_[i].at, std::min(left, pieces_[i].size));
    // A small piece would keep a whole chunk alive.
    part.size() < kShareFrom ? to.append(part) : to.append_shared(pieces_[i].block.ref(), part);
    left -= part.size();
  }
  consume(n);
}

void OutputBuffer::clear() {
  pieces_.clear();
  if (pieces_.capacity() > kKeptPieces) std::vector<Piece>().swap(pieces_);
  first_ = 0;
  tail_.reset();
  size_ = 0;
}

}  // namespace warren

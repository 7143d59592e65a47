#include "storage/disc/disc_cursor.h"

#include <utility>

namespace warren::storage {

DiscCursor::DiscCursor(std::shared_ptr<OpenDatabase> open, std::size_t rows)
    : open_(std::move(open)),
      entries_(*open_->db, open_->log(), RowRun::Rows::entries),
      bodies_(*open_->db, open_->body_family(), RowRun::Rows::bodies) {
  constexpr std::size_t kRunRowsMin = 4;  // Fewer look-ups cost less than an iterator.
  if (rows >= kRunRowsMin && open_->lost->empty()) return;
  entries_.end();
  bodies_.end();
}

std::optional<std::string_view> DiscCursor::find_in(RowRun& run, std::string_view key) {
  const auto row = run.find(key);
  if (run.status().IsIOError()) open_->health.report("read", run.status());
  // An emptied block may uncover an older row, but only after its own rows are known as lost.
  if (open_->lost->empty()) return row;
  run.end();
  return std::nullopt;
}

Result<SplitBytes> DiscCursor::read(std::string_view key) {
  auto row = find_in(entries_, key);
  if (open_->health.broken()) return open_->health.why();
  rocksdb::PinnableSlice pinned;
  if (!row) {
    const auto found = open_->pin_row(Keyspace::log, key, pinned);
    if (!found) return found.error();
    if (!*found) return SplitBytes();
    row = pinned.ToStringView();
  }
  const auto reference = decode_reference(*row);
  if (!reference || reference->body == 0)
    return SplitBytes::copy_of(reference ? reference->head : *row, {});
  // The other users of a shared body find it in the block cache, which only a look-up fills.
  return reference->is_sole_user ? sole_body(key, *reference) : look_up_body(key, *reference);
}

Result<SplitBytes> DiscCursor::sole_body(std::string_view key, const BodyReference& reference) {
  const std::string body_key = log_key(kBodyGroup, reference.body);
  auto grown = open_->read_growing(body_key);
  if (!grown) return grown;
  if (const auto body = decode_body(body_key, grown->rest))
    return SplitBytes(reference.head, std::move(grown->block), body->bytes);
  rocksdb::PinnableSlice pinned;
  Result<std::optional<std::string_view>> found = std::optional<std::string_view>();
  const auto find = [&] {
    const auto row = find_in(bodies_, body_key);
    const auto body = row ? decode_body(body_key, *row) : std::nullopt;
    found = body ? std::optional(body->bytes) : open_->pin_body(key, reference.body, pinned);
  };
  buffers_.track(std::cref(find));
  if (!found) return found.error();
  if (!*found) return SplitBytes();
  BlockRef buffer = buffers_.owner_of(**found);
  if (buffer && buffer->capacity() <= kBlockFactorMax * (*found)->size())
    return SplitBytes(reference.head, std::move(buffer), **found);
  return SplitBytes::copy_of(reference.head, **found);
}

/// The last piece is read first, because only its size differs from that of the others.
Result<SplitBytes> DiscCursor::look_up_body(std::string_view key, const BodyReference& reference) {
  const std::uint64_t last_number = reference.body + reference.pieces - 1;
  rocksdb::PinnableSlice last_row;
  const auto last = open_->pin_body(key, last_number, last_row);
  if (!last) return last.error();
  if (!*last) return SplitBytes();
  BlockRef whole;
  const auto append = [&whole](std::string_view bytes) {
    bytes.copy(whole->append(bytes.size()), bytes.size());
  };
  for (std::uint64_t number = reference.body; number < last_number; ++number) {
    rocksdb::PinnableSlice row;
    const auto piece = open_->pin_body(key, number, row);
    if (!piece) return piece.error();
    if (!*piece) return SplitBytes();
    const std::size_t remaining = (last_number - number) * (*piece)->size() + (*last)->size();
    if (!whole) {
      whole = Block::make(reference.head.size() + remaining);
      append(reference.head);
    }
    if (whole->room() != remaining)
      return make_error(Errc::corruption, "read: the pieces of a body differ in size");
    append(**piece);
  }
  if (!whole) return SplitBytes::copy_of(reference.head, **last);
  append(**last);
  return SplitBytes(std::move(whole));
}

}  // namespace warren::storage

#include "storage/disc/body_adoption.h"

#include <string>
#include <utility>

#include "storage/disc/bodies/named_body_rows.h"
#include "storage/disc/disc_store_impl.h"

namespace warren::storage {

std::optional<BodyReference> place_of_named_body(OpenDatabase& open, const BodyName& name) {
  std::string value;
  if (!open.db->Get(rocksdb::ReadOptions(), open.own(), body_name_key(name), &value).ok())
    return std::nullopt;
  return decode_body_place(value);
}

std::optional<std::string> read_shared_body(OpenDatabase& open, const BodyReference& place) {
  const std::string key = log_key(kBodyGroup, place.body);
  auto row = open.read_row(Keyspace::log, key);
  const auto first = row && *row ? decode_body(key, **row) : std::nullopt;
  if (!first || first->user_count() < 2) return std::nullopt;
  if (place.pieces == 1) {
    (*row)->erase(0, (*row)->size() - first->bytes.size());
  } else {
    row = open.resolve(key, place);
  }
  return row ? std::move(*row) : std::nullopt;
}

BodyAdoption::~BodyAdoption() {
  if (pinned_) open_.body_users->unpin_all();
}

/// A running compaction may already have dropped a body whose users are all dead, although the body
/// can still be read. A body with a live user is safe, and the pin keeps it safe until the write.
bool BodyAdoption::adopt(BatchEncoder::Body& body) {
  const auto place = place_of_named_body(open_, *body.name);
  if (!place) return false;
  open_.body_users->pin(place->body);
  pinned_ = true;
  if (!has_live_user(place->body)) return false;
  if (read_shared_body(open_, *place) != body.bytes) return false;
  body.number = place->body;
  body.pieces = place->pieces;
  return true;
}

bool BodyAdoption::has_live_user(std::uint64_t body) const {
  const auto still_uses_it = [&](BodyUser user) {
    if (open_.floors->is_dead(user.uid, user.index)) return false;
    const auto row = open_.read_row(Keyspace::log, log_key(user.uid, user.index));
    const auto reference = row && *row ? decode_reference(**row) : std::nullopt;
    return reference && reference->body == body;
  };
  const auto user = open_.body_users->first_recorded_user(body, still_uses_it);
  return user && *user;
}

}  // namespace warren::storage

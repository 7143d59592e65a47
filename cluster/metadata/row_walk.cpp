#include "cluster/metadata/row_walk.h"

#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "cluster/metadata/records.h"
#include "cluster/metadata/walk.h"

namespace warren::metadata {
namespace {

constexpr std::size_t kPiece = 16;  // rows per step, which take tens of microseconds

void put(std::vector<RowChange>& out, const RowObject& object) {
  out.push_back({row_key(object), row_value(object)});
}
void put(std::vector<RowChange>& out, const Vhost& vhost) { put(out, RowObject(vhost.def)); }

template <class T>
bool has_row(const Catalogue&, const T&) {
  return true;
}
bool has_row(const Catalogue&, const QueueDef& queue) { return !queue.own; }
bool has_row(const Catalogue& catalogue, const BindingDef& binding) {
  return !is_own(catalogue, binding);
}

}  // namespace

template <class Map>
void RowWalk::add(const Map& map) {
  sections_.push_back(
      [&map, walk = Walk<typename Map::key_type>()](std::vector<RowChange>& out) mutable {
        return walk.some(map, kPiece, [&](const auto&, const auto& object) { put(out, object); });
      });
}

/// Adds a short list, which is copied whole when the walk reaches it.
template <class Make>
void RowWalk::add_list(Make make) {
  using List = std::invoke_result_t<Make>;
  sections_.push_back([make, list = std::optional<List>(),
                       at = std::size_t{0}](std::vector<RowChange>& out) mutable {
    if (!list) list = make();
    for (std::size_t n = 0; n < kPiece && at < list->size(); ++n)
      put(out, RowObject((*list)[at++]));
    return at < list->size();
  });
}

template <class Map>
void RowWalk::add_of_vhosts(Map Vhost::*map) {
  sections_.push_back(
      [this, map, walk = VhostWalk<typename Map::key_type>(catalogue_)](auto& out) mutable {
        return walk.some(catalogue_, map, kPiece, [&](const auto&, const auto& object) {
          if (has_row(catalogue_, object)) put(out, RowObject(object));
        });
      });
}

RowWalk::RowWalk(const Catalogue& catalogue) : catalogue_(catalogue) {
  sections_.push_back([this](std::vector<RowChange>& out) {
    if (catalogue_.cluster() != ClusterDef{}) put(out, RowObject(catalogue_.cluster()));
    return false;
  });
  add(catalogue.vhosts());
  add_of_vhosts(&Vhost::exchanges);
  add_of_vhosts(&Vhost::queues);
  add_of_vhosts(&Vhost::delays);
  add_of_vhosts(&Vhost::bindings);
  add_of_vhosts(&Vhost::policies);
  add_of_vhosts(&Vhost::operator_policies);
  add_of_vhosts(&Vhost::client_state);
  add(catalogue.users());
  add(catalogue.members());
  add_list([this] { return catalogue_.permissions(); });
  add_list([this] { return catalogue_.topic_permissions(); });
  add_list([this] { return catalogue_.parameters(); });
}

bool RowWalk::next(std::vector<RowChange>& out) {
  if (!sections_[at_](out)) ++at_;
  return at_ < sections_.size();
}

std::vector<RowChange> Catalogue::rows() const {
  std::vector<RowChange> out;
  for (RowWalk walk(*this); walk.next(out);) continue;
  if (reserved_uid_ > 1) put(out, RowObject(UidReservation{reserved_uid_}));
  return out;
}

}  // namespace warren::metadata

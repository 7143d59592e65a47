#include "node/stats/page_selection.h"

#include <utility>

#include "base/plumbing/json_reader.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::size_t kCandidateBytes = 512;

}  // namespace

std::optional<OmittedRows> OmittedRows::from_row(const json::object& row) {
  const json::object* counts = value_in(row, "omitted").if_object();
  if (counts == nullptr) return std::nullopt;
  return OmittedRows{number_in(*counts, "total"), number_in(*counts, "matching"),
                     number_in(*counts, "skipped")};
}

PageSelection::PageSelection(const json::object& args, std::string member, AnswerCharge charge)
    : member_(std::move(member)), charge_(std::move(charge)) {
  const json::object* select = value_in(args, "select").if_object();
  if (select == nullptr) return;
  if (const auto* vhosts = select->if_contains("vhosts"); vhosts != nullptr && vhosts->is_array()) {
    auto& names = vhosts_.emplace();
    for (const json::value& name : vhosts->get_array())
      if (name.is_string()) names.emplace(name.get_string());
  }
  if (select->contains("user")) user_ = text_in(*select, "user");
  if (select->contains("connection")) connection_ = text_in(*select, "connection");
  names_ = NameFilter(text_in(*select, "filter"), flag_in(*select, "use_regex"));
  sort_column_ = text_in(*select, "sort");
  is_reversed_ = flag_in(*select, "reverse");
  wants_keys_ = flag_in(*select, "keys_only");
  limit_ = number_in(*select, "limit");
  if (const json::object* skips = value_in(*select, "skip").if_object())
    skip_ = number_in(*skips, member_);
  ranking_ = std::make_unique<Ranking<MakeRow>>(skip_ + limit_, is_reversed_);
}

bool PageSelection::covers(std::string_view vhost, std::string_view user,
                           std::string_view connection) const {
  return (!vhosts_ || vhosts_->contains(vhost)) && (!user_ || *user_ == user) &&
         (!connection_ || *connection_ == connection);
}

bool PageSelection::offer(const SortKey& key, std::string_view vhost, std::string_view name) {
  ++omitted_.total;
  if (!names_.wants(name)) return false;
  ++omitted_.matching;
  return ranking_->takes(key, vhost, name);
}

void PageSelection::keep(SortKey key, Place place, MakeRow make_row) {
  ranking_->add(std::move(key), std::move(place), std::move(make_row));
  charge_.set(ranking_->size() * kCandidateBytes);
}

json::object PageSelection::key_row(const Chosen& chosen) const {
  json::object row{{"member", member_}, {"vhost", chosen.place.vhost}, {"name", chosen.place.name}};
  if (chosen.key.kind == SortKey::Kind::number) row["key"] = chosen.key.number;
  if (chosen.key.kind == SortKey::Kind::text) row["key"] = chosen.key.text;
  return row;
}

bool PageSelection::send_next(const std::function<void(const json::object&)>& send) {
  if (!ranking_->empty()) {
    Chosen next = ranking_->take();
    if (omitted_.skipped < skip_)
      ++omitted_.skipped;
    else if (is_reversed_)  // The asking node reverses equal rows too, so they are sent ascending.
      chosen_.push_front(std::move(next));
    else
      chosen_.push_back(std::move(next));
    return true;
  }
  if (chosen_.empty()) {
    json::object row;
    row["omitted"] = json::object{
        {"total", omitted_.total}, {"matching", omitted_.matching}, {"skipped", omitted_.skipped}};
    send(row);
    return false;
  }
  if (wants_keys_)
    send(key_row(chosen_.front()));
  else if (const auto row = chosen_.front().row())
    send(*row);
  chosen_.pop_front();
  --omitted_.total;
  --omitted_.matching;
  return true;
}

}  // namespace warren::server

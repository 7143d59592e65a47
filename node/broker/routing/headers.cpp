#include "node/broker/routing/headers.h"

#include "node/broker/routing/stable_hash.h"

#include <algorithm>
#include <tuple>

namespace warren::broker::routing {

namespace {

std::uint64_t bit(std::uint64_t hash) { return std::uint64_t{1} << (hash & 63); }

/// The list of the bindings that require no value.
constexpr std::uint64_t kUnlistedHeaders = 0;

std::uint64_t header_value_hash(std::uint64_t name_hash, const HeaderField& field) {
  const std::uint64_t seed = name_hash ^ field.number;
  return field.data.empty() ? stable_mix(seed) : stable_hash(field.data, seed);
}

std::uint64_t value_bit(std::uint64_t name_hash, const HeaderField& field) {
  return bit(header_value_hash(name_hash, field));
}

}  // namespace

std::uint64_t header_marks(const std::vector<HeaderField>& fields) {
  std::uint64_t marks = 0;
  for (const HeaderField& field : fields) {
    const std::uint64_t name = stable_hash(field.name);
    marks |= bit(name) | value_bit(name, field);
  }
  return marks;
}

HeaderPattern::HeaderPattern(const FieldTable& arguments)
    : encoded_(std::make_unique<const std::string>(arguments.encode())) {
  read_fields(*encoded_, conditions_);
  bool with_x = false;
  if (const FieldValue* how = arguments.find("x-match")) {
    const auto text = how->as_string().value_or("");
    any_ = text.starts_with("any");
    with_x = text.ends_with("-with-x");
  }
  std::erase_if(conditions_, [&](const HeaderField& field) {
    return with_x ? field.name == "x-match" : field.name.starts_with("x-");
  });
  for (const HeaderField& condition : conditions_) {
    const std::uint64_t name = stable_hash(condition.name);
    marks_ |= condition.value_class == HeaderField::Class::none ? bit(name)
                                                                : value_bit(name, condition);
  }
}

bool HeaderPattern::matches(const std::vector<HeaderField>& fields, std::uint64_t marks) const {
  if (any_ ? (marks & marks_) == 0 : (marks & marks_) != marks_) return false;
  auto field = fields.begin();
  for (const HeaderField& condition : conditions_) {
    field = std::ranges::lower_bound(field, fields.end(), condition.name, {}, &HeaderField::name);
    const bool met = field != fields.end() && field->name == condition.name &&
                     (condition.value_class == HeaderField::Class::none ||
                      field->same_value(condition));
    if (met == any_) return any_;
    if (field != fields.end() && field->name == condition.name) ++field;
  }
  return !any_;
}

std::vector<std::uint64_t> HeaderPattern::required_values() const {
  std::vector<std::uint64_t> hashes;
  if (any_ && conditions_.size() != 1) return hashes;
  for (const HeaderField& condition : conditions_)
    if (condition.value_class != HeaderField::Class::none)
      hashes.push_back(header_value_hash(stable_hash(condition.name), condition));
  return hashes;
}

/// The shortest list belongs to the value that tells the binding from most others.
std::uint64_t HeadersMatcher::choose_list(const HeaderPattern& pattern) const {
  const auto length = [this](std::uint64_t hash) {
    const auto list = lists_.find(hash);
    return list == lists_.end() ? 0 : list->second.size();
  };
  const std::vector<std::uint64_t> hashes = pattern.required_values();
  return hashes.empty() ? kUnlistedHeaders : std::ranges::min(hashes, {}, length);
}

bool HeadersMatcher::add(const BindingRef& b) {
  const auto [place, is_new] = places_.try_emplace(Identity(b.dest, b.args, b.key));
  if (!is_new) return false;
  HeaderPattern pattern(b.arguments);
  const std::uint64_t hash = choose_list(pattern);
  std::vector<Entry>& list = lists_[hash];
  place->second = {hash, list.size()};
  list.push_back(Entry{b.dest, std::move(pattern), place});
  return true;
}

bool HeadersMatcher::remove(const BindingRef& b) {
  const auto place = places_.find(Identity(b.dest, b.args, b.key));
  if (place == places_.end()) return false;
  const auto [hash, gap] = place->second;
  std::vector<Entry>& list = lists_.at(hash);
  if (gap + 1 != list.size()) {
    list[gap] = std::move(list.back());
    list[gap].place->second.index = gap;
  }
  list.pop_back();
  if (list.empty()) lists_.erase(hash);
  places_.erase(place);
  return true;
}

void HeadersMatcher::route(const RouteInput& input, Matches& out) {
  if (lists_.empty()) return;
  read_fields(input.headers, fields_);
  const std::uint64_t marks = header_marks(fields_);
  // A message may repeat a field, and must not meet its list again.
  hashes_.assign(1, kUnlistedHeaders);
  for (const HeaderField& field : fields_)
    hashes_.push_back(header_value_hash(stable_hash(field.name), field));
  std::ranges::sort(hashes_);
  hashes_.erase(std::unique(hashes_.begin(), hashes_.end()), hashes_.end());
  out.cost.steps += fields_.size();
  for (const std::uint64_t hash : hashes_) {
    const auto list = lists_.find(hash);
    if (list == lists_.end()) continue;
    out.cost.steps += list->second.size();
    for (const Entry& entry : list->second)
      if (entry.pattern.matches(fields_, marks)) out.add(entry.dest);
  }
}

void HeadersMatcher::each(const UseBinding& use) const {
  for (const auto& [binding, at] : places_) use(std::get<0>(binding), std::get<1>(binding));
}

}  // namespace warren::broker::routing

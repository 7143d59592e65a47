#include "node/http/lists/listing.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "base/plumbing/strings.h"

namespace warren::http {

namespace json = boost::json;

namespace {

constexpr std::size_t kPageDefault = 100;
constexpr std::size_t kPageMax = 500;
constexpr std::size_t kColumnsMax = 256;  // each is copied for every row
constexpr std::size_t kPathParts = 16;    // no row is deeper

void put_path(json::object& out, const Path& path, const json::value& value) {
  json::object* at = &out;
  for (std::size_t i = 0; i + 1 < path.size(); ++i) {
    auto& inner = (*at)[path[i]];
    if (!inner.is_object()) inner = json::object{};
    at = &inner.as_object();
  }
  (*at)[path.back()] = value;
}

/// Errors: invalid_argument when the parameter is there and no number of at least 1.
Result<std::size_t> number_of(const Request& request, const char* name, std::size_t otherwise) {
  const std::string text = request.parameter(name);
  if (text.empty()) return otherwise;
  const std::size_t value = number_from<std::size_t>(text).value_or(0);
  if (value == 0)
    return make_error(Errc::invalid_argument, std::string(name) + " must be a number above 0");
  return value;
}

}  // namespace

Path path_of(std::string_view dotted) {
  Path path = split_words(dotted, ".");
  if (path.size() > kPathParts) path.resize(kPathParts);
  return path;
}

const json::value* find_path(const json::object& row, const Path& path) {
  const json::object* at = &row;
  for (std::size_t i = 0; i < path.size() && at != nullptr; ++i) {
    const json::value* value = at->if_contains(path[i]);
    if (value == nullptr || i + 1 == path.size()) return value;
    at = value->if_object();
  }
  return nullptr;
}

SortKey sort_key(const json::value* value) {
  if (value == nullptr || value->is_null()) return {};
  if (value->is_number()) return SortKey::of(value->to_number<double>());
  if (value->is_string()) return SortKey::of(std::string(value->get_string()));
  return SortKey::of(json_text(*value));
}

// ---- the query ----------------------------------------------------------------------------------

Result<ListQuery> ListQuery::read(const Request& request) {
  ListQuery query;
  for (const auto& column : split_words(request.parameter("columns"), ","))
    if (auto path = path_of(column); !path.empty()) query.columns.push_back(std::move(path));
  if (query.columns.size() > kColumnsMax)
    return make_error(Errc::invalid_argument, "columns may have at most 256 names");
  query.sort = path_of(request.parameter("sort"));
  query.reverse = request.flag("sort_reverse");
  std::string name = request.parameter("name");
  const bool pattern = request.flag("use_regex");
  if (pattern && !name.empty()) {
    if (auto valid = access::check_pattern(name); !valid) return valid.error();
    name.insert(0, "(?i)");  // lists ignore case, as RabbitMQ's do
  }
  query.names = server::NameFilter(std::move(name), pattern);
  if (!request.query.contains("page") && !request.flag("pagination")) return query;
  auto page = number_of(request, "page", 1);
  auto size = number_of(request, "page_size", kPageDefault);
  if (!page) return page.error();
  if (!size) return size.error();
  if (*size > kPageMax) return make_error(Errc::invalid_argument, "page_size is at most 500");
  query.page = *page;
  query.page_size = *size;
  return query;
}

std::size_t ListQuery::rows_needed() const {
  constexpr std::size_t kAll = std::numeric_limits<std::size_t>::max();
  return !page || *page > kAll / page_size ? kAll : *page * page_size;
}

std::string ListQuery::beyond_end(std::uint64_t rows) const {
  if (!page || *page <= pages(rows)) return {};
  return fmt::format("page {} is beyond the end: there are {} with {} rows each", *page,
                     pages(rows), page_size);
}

std::string ListQuery::frame(std::uint64_t total, std::uint64_t filtered) const {
  if (!page) return "[";
  return fmt::format(
      R"({{"total_count":{},"item_count":{},"filtered_count":{},"page":{},"page_size":{},"page_count":{},"items":[)",
      total, std::min<std::uint64_t>(filtered - rows_before(), page_size), filtered, *page,
      page_size, pages(filtered));
}

// ---- the answer ---------------------------------------------------------------------------------

namespace {

constexpr std::size_t kKeptRowBytes = 256;  // its place in the ranking

}  // namespace

Listing::Listing(ListQuery query, Order order, AnswerCharge charge)
    : query_(std::move(query)), order_(order), charge_(std::move(charge)) {}

void Listing::add(json::object row) {
  ++total_;
  const std::string_view name = text_view_in(row, "name");
  if (is_refused_ || !query_.names.wants(name)) return;
  ++filtered_;
  SortKey key = query_.sort.empty() ? SortKey{} : sort_key(find_path(row, query_.sort));
  server::Place place;
  if (order_ == Order::by_name)
    place = {std::string(text_view_in(row, "vhost")), std::string(name)};
  if (!rows_->takes(key, place.vhost, place.name)) return;
  std::string text;
  append_json(text, choose(std::move(row), query_.columns));
  text.shrink_to_fit();
  const std::size_t bytes = kKeptRowBytes + text.size(), before = rows_->size();
  rows_->add(std::move(key), std::move(place), std::move(text));
  // A row that replaces another is of about the same size.
  is_refused_ = rows_->size() > before && !charge_.add(bytes);
  if (!is_refused_) return;
  rows_.reset();
  charge_.set(0);
}

void Listing::add_omitted(const server::OmittedRows& omitted) {
  total_ += omitted.total;
  filtered_ += omitted.matching;
  passed_ = std::min<std::size_t>(passed_ + omitted.skipped, query_.rows_before());
}

Next Listing::next(std::string& out) {
  if (!begun_) {
    begun_ = true;
    out += query_.frame(total_, filtered_);
    return Next::more;
  }
  if (!rows_ || rows_->empty() || passed_ == query_.rows_needed()) {
    out += query_.frame_end();
    return Next::end;
  }
  const std::string row = rows_->take().row;
  charge_.subtract(kKeptRowBytes + row.size());
  if (passed_ > query_.rows_before()) out.push_back(',');
  if (passed_++ >= query_.rows_before()) out += row;
  return Next::more;
}

json::object choose(json::object row, const std::vector<Path>& columns) {
  if (columns.empty()) return row;
  json::object out;
  for (const auto& path : columns)
    if (const auto* value = find_path(row, path)) put_path(out, path, *value);
  return out;
}

namespace {

json::value plain_value(std::string_view type, const json::value& value) {
  if (type == "table") return plain_table(value);
  if (type != "array" || !value.is_array()) return value;
  json::array out;
  for (const auto& item : value.as_array())
    if (item.is_array() && item.as_array().size() == 2 && item.as_array()[0].is_string())
      out.push_back(plain_value(item.as_array()[0].as_string(), item.as_array()[1]));
  return out;
}

}  // namespace

json::value plain_table(const json::value& typed) {
  json::object out;
  if (!typed.is_array()) return out;
  for (const auto& entry : typed.as_array()) {
    if (!entry.is_array() || entry.as_array().size() != 3) continue;
    const auto& triple = entry.as_array();
    if (triple[0].is_string() && triple[1].is_string())
      out[triple[0].as_string()] = plain_value(triple[1].as_string(), triple[2]);
  }
  return out;
}

}  // namespace warren::http

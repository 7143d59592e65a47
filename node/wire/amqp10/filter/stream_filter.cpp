#include "node/wire/amqp10/filter/stream_filter.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "node/wire/amqp10/filter/property_filter.h"
#include "node/wire/amqp10/filter/sql_filter.h"
#include "node/wire/amqp10/message/from_basic.h"
#include "node/wire/amqp10/message/outgoing.h"

namespace warren::amqp10 {

namespace {

/// The queue checks a text, such as "first" or "1h".
std::optional<FieldValue> offset_argument(const Value& filter) {
  if (const auto ms = filter.as_timestamp())
    return FieldValue(
        FieldTimestamp{static_cast<std::uint64_t>(std::max<std::int64_t>(*ms, 0) / 1000)});
  if (const auto text = filter.as_text()) return FieldValue(std::string(*text));
  if (const auto offset = filter.as_integer()) return FieldValue(*offset);
  return std::nullopt;
}

std::optional<FieldValue> filter_values_argument(const Value& filter) {
  if (const auto text = filter.as_text()) return FieldValue(std::string(*text));
  FieldArray values;
  for (Reader elements = filter.items(); filter.type() != Type::map && !elements.at_end();) {
    const auto text = elements.next().as_text();
    if (!text) return std::nullopt;
    values.emplace_back(std::string(*text));
  }
  if (values.empty()) return std::nullopt;
  return FieldValue(std::move(values));
}

/// Libraries send such values for an option that is not set, and JMS takes an empty selector as
/// none.
bool is_blank_filter(const Value& filter) {
  const Type type = filter.type();
  if (type == Type::list || type == Type::array || type == Type::map)
    return filter.items().at_end();
  return filter.is_null() || filter.as_text() == "";
}

}  // namespace

std::optional<std::string> first_filter_name(const Value& filter_set) {
  if (filter_set.is_null()) return std::nullopt;
  if (filter_set.type() != Type::map || !filter_set.well_formed()) return "";
  for (Reader entries = filter_set.items(); !entries.at_end();) {
    const Value key = entries.next();
    if (!is_blank_filter(entries.next())) return std::string(key.as_text().value_or(""));
  }
  return std::nullopt;
}

struct StreamFilter::Expressions {
  std::vector<PropertyFilter> properties;
  std::optional<SqlFilter> sql;
  std::string converted, properties_section, application_section;  // of another protocol's message
};

StreamFilter::StreamFilter(const Value& filter_set) {
  Writer writer(in_effect_);
  const auto map = writer.begin_map();
  if (filter_set.type() == Type::map && filter_set.well_formed()) {
    for (Reader entries = filter_set.items(); !entries.at_end();) {
      const Value key = entries.next(), filter = entries.next();
      const std::string_view name = key.as_text().value_or("");
      if (!take(name, filter)) {
        if (!unusable_ && !is_blank_filter(filter)) unusable_ = name;
        continue;
      }
      writer.value(key);
      if (!filter.is_described()) writer.described(name);
      writer.value(filter);
    }
  } else {
    unusable_ = first_filter_name(filter_set);
  }
  writer.end_map(map);
}

StreamFilter::StreamFilter(StreamFilter&&) noexcept = default;
StreamFilter& StreamFilter::operator=(StreamFilter&&) noexcept = default;
StreamFilter::~StreamFilter() = default;

/// The descriptor says what a filter is. Some clients send none, and rely on the filter's name.
bool StreamFilter::take(std::string_view name, const Value& filter) {
  if (take_expression(filter)) return true;
  const std::string_view kind = filter.descriptor().as_text().value_or(name);
  const auto set = [this](const char* argument, std::optional<FieldValue> value) {
    if (!value || arguments_.find(argument) != nullptr) return false;
    arguments_.set(argument, std::move(*value));
    return true;
  };
  if (kind == "rabbitmq:stream-offset-spec") return set("x-stream-offset", offset_argument(filter));
  if (kind == "rabbitmq:stream-filter")
    return set("x-stream-filter", filter_values_argument(filter));
  if (const auto flag = filter.as_bool(); flag && kind == "rabbitmq:stream-match-unfiltered")
    return set("x-stream-match-unfiltered", FieldValue(*flag));
  return false;
}

/// As in RabbitMQ, a link has either property filters or one SQL filter.
bool StreamFilter::take_expression(const Value& filter) {
  constexpr std::size_t kPropertyFiltersMax = 8;
  if (expressions_ && expressions_->sql) return false;
  const std::uint64_t code = filter.descriptor_code().value_or(0);
  if (code == kSqlFilter && !expressions_ && filter.type() == Type::string) {
    auto sql = SqlFilter::parse(filter.payload());
    if (!sql) return false;
    expressions_ = std::make_unique<Expressions>();
    expressions_->sql = std::move(sql);
    return true;
  }
  if (code != kPropertiesFilter && code != kApplicationPropertiesFilter) return false;
  auto parsed = PropertyFilter::parse(filter);
  if (!parsed) return false;
  if (!expressions_) expressions_ = std::make_unique<Expressions>();
  if (expressions_->properties.size() == kPropertyFiltersMax) return false;
  expressions_->properties.push_back(std::move(*parsed));
  return true;
}

bool StreamFilter::is_costly() const {
  return expressions_ && expressions_->sql && expressions_->sql->searches();
}

/// A message of another protocol is filtered as the link would deliver it.
bool StreamFilter::matches(const broker::MessageView& message, std::int64_t now_ms) {
  if (!expressions_) return true;
  Expressions& own = *expressions_;
  amqp::PropertiesScan basic;
  auto stored = sections_of_record(message, basic, own.converted);
  if (!stored) {
    own.properties_section.clear();
    own.application_section.clear();
    append_properties_section(basic, own.properties_section);
    append_application_properties_section(basic.headers, own.application_section);
    stored = StoredSections{false, {}, own.properties_section, own.application_section, {}, {}};
  }
  FilteredMessage seen;
  if (basic.has(amqp::kFlagPriority)) seen.priority = basic.priority;
  seen.properties = Reader(stored->properties).next();
  seen.application_properties = Reader(stored->application_properties).next();
  if (own.sql) return own.sql->matches(seen, now_ms);
  return std::ranges::all_of(own.properties,
                             [&seen](const PropertyFilter& each) { return each.matches(seen); });
}

}  // namespace warren::amqp10

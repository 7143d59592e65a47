#include "node/broker/definitions/former_arguments.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/table_json.h"
#include "cluster/metadata/equivalence.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/exact_arguments.h"
#include "node/broker/definitions/json_values.h"

namespace warren::broker {
namespace {

Result<std::int64_t> read_former_time(const Fields& fields, const char* key) {
  constexpr std::int64_t kYear2200Ms = 7'258'118'400'000;
  auto time = fields.integer(key, 0);
  if (time && (*time < 0 || *time > kYear2200Ms))
    return fields.wrong(fmt::format("field '{}' is not a Unix time in milliseconds", key));
  return time;
}

Result<metadata::FormerArguments> read_former_set(const Fields& fields) {
  const auto type_name = fields.text("type");
  if (!type_name) return type_name.error();
  const auto type = metadata::parse_queue_type(*type_name);
  if (!type || *type == metadata::QueueType::stream)
    return fields.wrong("the type must be classic or quorum");
  auto arguments = read_exact_arguments(fields);
  if (!arguments) return arguments.error();
  const auto replaced_ms = read_former_time(fields, "replaced_ms");
  if (!replaced_ms) return replaced_ms.error();
  const auto last_used_ms = read_former_time(fields, "last_used_ms");
  if (!last_used_ms) return last_used_ms.error();
  return metadata::FormerArguments{*type, std::move(*arguments), *replaced_ms, *last_used_ms};
}

}  // namespace

boost::json::array former_arguments_json(const metadata::QueueDef& queue) {
  boost::json::array list;
  for (const metadata::FormerArguments& former : queue.former) {
    list.push_back(boost::json::object{{"type", metadata::queue_type_name(former.type)},
                                       {"arguments", table_to_json(former.arguments)},
                                       {"replaced_ms", former.replaced_ms},
                                       {"last_used_ms", former.last_used_ms}});
    put_exact_arguments(list.back().get_object(), former.arguments);
  }
  return list;
}

Result<void> import_former_arguments(const Fields& definition, metadata::QueueDef& queue) {
  const boost::json::value* field = definition.find(kFormerArgumentsField);
  if (field == nullptr) return {};
  const boost::json::array* list = field->if_array();
  if (list == nullptr || list->size() > metadata::kFormerArgumentsMax ||
      !std::ranges::all_of(*list, &boost::json::value::is_object))
    return definition.wrong(fmt::format("field '{}' is not a list of at most {} objects",
                                        kFormerArgumentsField, metadata::kFormerArgumentsMax));
  if (queue.type == metadata::QueueType::stream && !list->empty())
    return definition.wrong("a stream cannot have former arguments");
  std::size_t bytes = 0;
  std::int64_t previous_ms = -1;
  for (const boost::json::value& item : *list) {
    const Fields fields(item.get_object(), "former arguments of " + definition.what());
    auto former = read_former_set(fields);
    if (!former) return former.error();
    bytes += former->arguments.encode().size();
    if (bytes > kObjectBytesMax)
      return fields.wrong(fmt::format("more than {} bytes", kObjectBytesMax));
    // The time identifies a set, and a file that was written by hand may have no times.
    previous_ms = former->replaced_ms = std::max(former->replaced_ms, previous_ms + 1);
    queue.former.push_back(std::move(*former));
  }
  return {};
}

}  // namespace warren::broker

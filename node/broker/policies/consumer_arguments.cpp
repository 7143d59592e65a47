#include "node/broker/policies/consumer_arguments.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "cluster/metadata/argument_row.h"
#include "node/broker/policies/argument_limit.h"

namespace warren::broker {

namespace {

constexpr std::pair<std::string_view, metadata::QueueTypes> kConsumerArguments[] = {
    {"x-priority", metadata::kNotStream},
    {"x-stream-offset", metadata::kStream},
    {"x-stream-filter", metadata::kStream},
    {"x-stream-match-unfiltered", metadata::kStream},
};

}  // namespace

Result<void> validate_consumer_arguments(const metadata::QueueDef& queue,
                                         const FieldTable& arguments) {
  if (auto few = check_argument_count(arguments); !few) return few;
  for (const auto& [name, types] : kConsumerArguments)
    if (!metadata::includes(types, queue.type) && arguments.find(name) != nullptr)
      return make_error(
          Errc::invalid_argument,
          fmt::format("invalid arg '{}' for queue '{}' in vhost '{}' of queue type rabbit_{}_queue",
                      name, queue.name, queue.vhost, metadata::queue_type_name(queue.type)));
  return {};
}

}  // namespace warren::broker

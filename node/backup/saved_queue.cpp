#include "node/backup/saved_queue.h"

#include <fmt/format.h>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/backup/json_fields.h"

namespace warren::backup {

std::string describe(const QueueName& queue) {
  return fmt::format("{} '{}' in vhost '{}'", queue.delayed ? "delayed exchange" : "queue",
                     printable(queue.name), printable(queue.vhost));
}

std::map<QueueName, const json::value*> declared_objects(const json::value& document) {
  std::map<QueueName, const json::value*> found;
  for (const json::value& queue : array_in(document, "queues"))
    found[{text_field(queue, "vhost"), text_field(queue, "name"), false}] = &queue;
  for (const json::value& exchange : array_in(document, "exchanges"))
    found[{text_field(exchange, "vhost"), text_field(exchange, "name"), true}] = &exchange;
  return found;
}

}  // namespace warren::backup

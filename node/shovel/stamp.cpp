#include "node/shovel/stamp.h"

#include <utility>

#include "node/message/text_properties.h"

namespace warren::shovel {

namespace {

void put(FieldTable& table, const char* name, std::string_view value) {
  table.set(name, FieldValue(std::string(value)));
}

template <class T>
void replace(std::optional<T>& to, const std::optional<T>& with) {
  if (with) to = with;
}

}  // namespace

Stamp::Stamp(const Definition& definition, std::string_view cluster, const Uri& source,
             const Uri& destination)
    : timestamp_(definition.destination.timestamp_header), set_(definition.destination.properties) {
  changes_ =
      timestamp_ || definition.destination.forward_headers || set_ != amqp::BasicProperties{};
  if (!definition.destination.forward_headers) return;
  const Source& from = definition.source;
  const Destination& to = definition.destination;
  put(forward_, "shovelled-by", cluster);
  put(forward_, "shovel-type", definition.is_static ? "static" : "dynamic");
  put(forward_, "shovel-name", definition.name);
  if (!definition.is_static) put(forward_, "shovel-vhost", definition.vhost);
  put(forward_, "src-uri", source.shown);
  put(forward_, "dest-uri", destination.shown);
  if (from.address) {
    put(forward_, "src-address", *from.address);
  } else if (!from.queue.empty()) {
    put(forward_, "src-queue", from.queue);
  } else {
    put(forward_, "src-exchange", from.exchange);
    put(forward_, "src-exchange-key", from.exchange_key);
  }
  if (to.exchange) put(forward_, "dest-exchange", *to.exchange);
  if (to.exchange_key) put(forward_, "dest-exchange-key", *to.exchange_key);
  if (to.queue) put(forward_, "dest-queue", *to.queue);
}

Result<std::string_view> Stamp::apply(std::string_view properties, std::int64_t now_s) {
  if (!changes_) return properties;
  auto read = amqp::decode_properties(properties);
  if (!read) return read.error();
  for (const auto& [name, property] : amqp::kTextProperties)
    replace(read.value().*property, set_.*property);
  replace(read->delivery_mode, set_.delivery_mode);
  replace(read->priority, set_.priority);
  replace(read->timestamp, set_.timestamp);
  if (!forward_.empty() || timestamp_) {
    if (!read->headers) read->headers.emplace();
    FieldTable& headers = *read->headers;
    if (!forward_.empty()) {
      FieldArray shovels{FieldValue(forward_)};
      const FieldValue* before = headers.find("x-shovelled");
      if (const auto* others = before == nullptr ? nullptr : before->as_array())
        shovels.insert(shovels.end(), others->begin(), others->end());
      headers.set("x-shovelled", FieldValue(std::move(shovels)));
    }
    if (timestamp_) headers.set("x-shovelled-timestamp", FieldValue(now_s));
  }
  encoded_ = amqp::encode_properties(*read);
  return std::string_view(encoded_);
}

}  // namespace warren::shovel

#include "node/shovel/translator.h"

#include <charconv>
#include <cstddef>
#include <utility>

#include "node/message/conversion.h"
#include "node/message/message.h"
#include "node/wire/amqp10/message/incoming.h"
#include "node/wire/amqp10/message/outgoing.h"
#include "node/wire/amqp10/message/sections.h"
#include "node/wire/amqp10/types/writer.h"

namespace warren::shovel {

namespace {

std::string as_amqp10_string(std::string_view text) {
  std::string out;
  amqp10::Writer(out).string(text);
  return out;
}

/// Writes a map section with the entries of `section`, of which `changes` replace some.
void write_changed_map(std::string& out, std::uint64_t descriptor, const amqp10::Value& section,
                       const SectionChanges::Entries& changes) {
  if (changes.empty()) {
    out += section.encoded();
    return;
  }
  amqp10::Writer w(out);
  const auto map = w.described(descriptor).begin_map();
  for (amqp10::Reader entries = section.items(); !entries.at_end() && !entries.failed();) {
    const amqp10::Value key = entries.next(), value = entries.next();
    if (const auto name = key.as_text(); !name || !changes.contains(*name))
      w.value(key).value(value);
  }
  for (const auto& [name, value] : changes)
    (descriptor == amqp10::kMessageAnnotationsSection ? w.symbol(name) : w.string(name))
        .encoded(value);
  w.end_map(map);
}

void write_changed_properties(std::string& out, const amqp10::Value& section,
                              const SectionChanges& changes) {
  if (changes.properties.empty()) {
    out += section.encoded();
    return;
  }
  amqp10::Writer w(out);
  const auto list = w.described(amqp10::kPropertiesSection).begin_list();
  amqp10::Reader fields = section.items();
  for (std::size_t i = 0; i <= static_cast<std::size_t>(amqp10::Property::reply_to_group_id); ++i) {
    const amqp10::Value own = fields.next();
    if (const auto changed = changes.properties.find(i); changed != changes.properties.end())
      w.encoded(changed->second);
    else
      w.value(own);
  }
  w.end_fields(list);
}

/// Makes the record that the broker would store for a message of AMQP 0-9-1.
Result<BlockRef> record_of_delivery(const Incoming& message) {
  const auto properties = amqp::decode_properties(message.properties);
  if (!properties) return properties.error();
  broker::RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(message.body.size());
  header.priority = properties->priority.value_or(0);
  if (properties->delivery_mode == 2) header.flags |= broker::kPersistent;
  if (properties->headers) header.flags |= broker::kHasHeaders;
  header.expiration_ms = broker::kNoExpiration;
  if (const auto& text = properties->expiration)
    std::from_chars(text->data(), text->data() + text->size(), header.expiration_ms);
  BlockRef block =
      Block::make(broker::record_bytes(message.exchange.size(), message.routing_key.size(),
                                       message.properties.size(), message.body.size()));
  char* body = broker::append_record(*block, header, message.exchange, message.routing_key,
                                     message.properties);
  message.body.copy(body, message.body.size());
  return block;
}

}  // namespace

Translator::Translator(const Definition& definition, std::string_view cluster)
    : changes_(definition.destination.sections),
      timestamp_(definition.destination.timestamp_header) {
  if (!definition.destination.forward_headers) return;
  const std::string_view type = definition.is_static ? "static" : "dynamic";
  using Entry = std::pair<std::string, std::string_view>;
  for (const auto& [name, text] : {Entry{"shovelled-by", cluster}, Entry{"shovel-type", type},
                                   Entry{"shovel-name", definition.name}})
    changes_.message_annotations["x-opt-" + name] = changes_.application_properties[name] =
        as_amqp10_string(text);
}

Result<Incoming> Translator::to_basic(const Incoming& message) {
  amqp10::IncomingMessage parsed;
  if (auto read = parsed.parse(*message.sections); !read) return read.error();
  // The record serves only the conversion of the properties, so it gets no body.
  const broker::NativeSection* native = parsed.native();
  const BlockRef record = Block::make(broker::record_bytes(0, 0, parsed.props().size(), 0) +
                                      (native != nullptr ? broker::native_bytes(*native) : 0));
  char* const front = broker::append_record(*record, {}, "", "", parsed.props()) -
                      broker::record_bytes(0, 0, parsed.props().size(), 0);
  if (native != nullptr) broker::append_native(*record, front, *native);
  properties_ = broker::basic_properties(broker::MessageView(front));

  const auto key = parsed.sections().message_annotations.find("x-routing-key").as_text();
  routing_key_ = key ? *key : parsed.subject().as_text().value_or("");
  if (routing_key_.size() > broker::kMaxNameBytes) routing_key_.clear();
  converted_.clear();
  for (const std::string_view piece : parsed.body()) converted_ += piece;
  Incoming out;
  out.tag = message.tag;
  out.routing_key = routing_key_;
  out.properties = properties_;
  out.body = converted_;
  return out;
}

Result<std::string_view> Translator::to_sections(const Incoming& message, std::int64_t now_s) {
  if (!message.sections) {
    const auto record = record_of_delivery(message);
    if (!record) return record.error();
    converted_.clear();
    amqp10::OutgoingMessage().append_as_stream_entry(broker::MessageView((*record)->bytes().data()),
                                                     converted_);
  }
  amqp10::Sections sections;
  if (auto read = amqp10::read_sections(message.sections.value_or(converted_), sections); !read)
    return read.error();
  if (timestamp_) {
    std::string time;
    amqp10::Writer(time).timestamp(now_s * 1000);
    changes_.properties[static_cast<std::size_t>(amqp10::Property::creation_time)] =
        std::move(time);
  }
  // The delivery annotations are left out, because they were meant for the shovel.
  changed_ = sections.header.encoded();
  write_changed_map(changed_, amqp10::kMessageAnnotationsSection, sections.message_annotations,
                    changes_.message_annotations);
  write_changed_properties(changed_, sections.properties, changes_);
  write_changed_map(changed_, amqp10::kApplicationPropertiesSection,
                    sections.application_properties, changes_.application_properties);
  changed_.append(sections.body).append(sections.footer.encoded());
  return std::string_view(changed_);
}

}  // namespace warren::shovel

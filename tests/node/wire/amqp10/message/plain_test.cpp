// The faster readers and the faster writer agree with the general codec.

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

#include "base/encoding.h"
#include "node/wire/amqp10/message/plain_front.h"
#include "node/wire/amqp10/message/plain_message.h"
#include "node/wire/amqp10/message/stored_sections.h"
#include "node/wire/amqp10/plain_transfer.h"
#include "tests/node/wire/amqp10/message/records.h"

namespace warren::amqp10 {
namespace {

/// Returns true if the faster reader took the body.
bool expect_same_transfer(const std::string& body) {
  const auto plain = read_plain_transfer(body);
  if (!plain) return false;
  const auto general = read_performative(body);
  const Transfer* transfer = general ? std::get_if<Transfer>(&*general) : nullptr;
  const auto fields = [](const Transfer& t) {
    return std::tuple(t.handle, t.delivery_id, t.message_format, t.settled, t.more, t.aborted,
                      t.payload);
  };
  EXPECT_TRUE(transfer != nullptr && fields(*transfer) == fields(*plain)) << to_hex(body);
  return true;
}

TEST(Amqp10Plain, TransfersAreReadAsByTheGeneralCodecAlsoWhenDamaged) {
  for (const char* hex : {"005314c00201430053", "005314c00c0543520da0040000000d43420053",
                          "005314c0140670000001007000010203a004000102034341410053",
                          "005314d0000000120000000b520143a001074342424040424242"}) {
    const std::string body = from_hex(hex).value_or("");
    EXPECT_TRUE(expect_same_transfer(body)) << hex;
    for (std::size_t at = 0; at < body.size(); ++at) {
      expect_same_transfer(body.substr(0, at));
      std::string changed = body;
      for (int byte = 0; byte < 256; ++byte) {
        changed[at] = static_cast<char>(byte);
        expect_same_transfer(changed);
      }
    }
  }
}

/// Returns true if the faster reader took the message. Delivery annotations are dropped, but lead
/// to the general codec. `fast` is reused, as in a session.
bool expect_same_message(const std::string& payload, IncomingMessage& fast) {
  const auto plain = read_plain_message(payload);
  const bool parsed = static_cast<bool>(fast.parse(payload));
  if (!plain) return false;
  const std::string annotated =
      std::string(payload).insert(plain->header.size(), std::string("\x00\x53\x71\x40", 4));
  IncomingMessage general;
  const auto parts = [](const IncomingMessage& in) {
    const Sections& sections = in.sections();
    return std::tuple(in.props(), in.native() == nullptr, in.body_size(), in.body().size(),
                      in.body()[0], sections.header.encoded(), sections.properties.encoded(),
                      sections.body, sections.body_kind);
  };
  EXPECT_TRUE(parsed && general.parse(annotated) && parts(fast) == parts(general))
      << to_hex(payload);
  return true;
}

TEST(Amqp10Plain, MessagesAreReadAsByTheGeneralCodecAlsoWhenDamaged) {
  IncomingMessage fast;
  const std::string with_properties = from_hex("00537345005375a000").value_or("");
  for (const auto& [hex, size] : {std::pair<std::string, std::size_t>{"005375a000", 0},
                                  {"005370c0020141005375a002", 2},
                                  {"005370c00705425009404243005375a0ff", 255},
                                  {"005370c00402405004005375b000000100", 256}}) {
    const std::string payload = from_hex(hex).value_or("") + std::string(size, 'x');
    EXPECT_FALSE(expect_same_message(with_properties, fast));
    EXPECT_TRUE(expect_same_message(payload, fast)) << hex;
    for (std::size_t at = 0; at < hex.size() / 2; ++at) {
      expect_same_message(payload.substr(0, at), fast);
      std::string changed = payload;
      for (int byte = 0; byte < 256; ++byte) {
        changed[at] = static_cast<char>(byte);
        expect_same_message(changed, fast);
      }
    }
  }
}

/// Returns true if the faster writer took the message. An empty map of annotations adds nothing to
/// a delivery, but leads to the general codec.
bool expect_same_front(const amqp::BasicProperties& basic, const std::string& key,
                       const DeliveryFacts& facts) {
  const std::string props = amqp::encode_properties(basic);
  const auto record = [&](std::string_view annotations) {
    std::string bytes;
    append_stored_sections({false, annotations, {}, {}, {}, {}}, bytes);
    const broker::NativeSection native{broker::NativeFormat::amqp10, bytes};
    return test::Record(props, "body", &native, key);
  };
  const test::Record plain = record({}), general = record({"\x00\x53\x72\xc1\x01\x00", 6});
  EXPECT_EQ(to_hex(test::delivered(plain, facts)), to_hex(test::delivered(general, facts)));
  amqp::PropertiesScan scan;
  std::string front;
  return amqp::scan_properties(props, scan) && append_plain_front(plain.view(), scan, facts, front);
}

TEST(Amqp10Plain, DeliveriesAreWrittenAsByTheGeneralCodec) {
  for (unsigned set = 0; set < 512; ++set) {
    const auto has = [set](unsigned bit) { return (set >> bit & 1U) != 0; };
    amqp::BasicProperties basic;
    DeliveryFacts facts;
    if (has(0)) basic.delivery_mode = 2;
    if (has(1)) basic.priority = 200;
    facts.first_acquirer = has(2);
    if (has(3)) basic.expiration = "5";
    if (has(4)) basic.type = "type";
    if (has(5)) basic.headers.emplace().set("x-note", FieldValue(true));
    if (has(6)) facts.delivery_count = 1;
    if (has(7)) facts.returns = 1;
    if (has(8)) facts.stream_offset = 0;
    EXPECT_EQ(expect_same_front(basic, "key", facts), set < 8) << set;
  }
  for (std::size_t size = 0; size <= 255; ++size)
    EXPECT_EQ(expect_same_front({}, std::string(size, 'k'), {}), size <= 221) << size;
  EXPECT_FALSE(expect_same_front({}, "k\xff", {}));
}

}  // namespace
}  // namespace warren::amqp10

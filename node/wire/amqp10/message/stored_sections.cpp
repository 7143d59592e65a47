#include "node/wire/amqp10/message/stored_sections.h"

#include <cstdint>
#include <cstring>

namespace warren::amqp10 {

namespace {

constexpr std::string_view StoredSections::*kSizedParts[] = {
    &StoredSections::message_annotations, &StoredSections::properties,
    &StoredSections::application_properties, &StoredSections::data_fronts};
constexpr std::size_t kStoredFrontBytes = 1 + 4 * 4;

void put_stored_size(char* at, std::size_t size) {
  const auto number = static_cast<std::uint32_t>(size);
  std::memcpy(at, &number, sizeof number);
}

std::size_t get_stored_size(const char* at) {
  std::uint32_t number = 0;
  std::memcpy(&number, at, sizeof number);
  return number;
}

}  // namespace

void append_stored_sections(const StoredSections& sections, std::string& out) {
  char front[kStoredFrontBytes] = {static_cast<char>(sections.encoded_body)};
  char* at = front + 1;
  for (const auto part : kSizedParts) {
    put_stored_size(at, (sections.*part).size());
    at += 4;
  }
  out.append(front, sizeof front);
  for (const auto part : kSizedParts) out.append(sections.*part);
  out.append(sections.footer);
}

std::optional<StoredSections> read_stored_sections(std::string_view bytes) {
  if (bytes.size() < kStoredFrontBytes) return std::nullopt;
  StoredSections sections;
  sections.encoded_body = bytes[0] != 0;
  const char* at = bytes.data() + 1;
  bytes.remove_prefix(kStoredFrontBytes);
  for (const auto part : kSizedParts) {
    const std::size_t size = get_stored_size(at);
    at += 4;
    if (size > bytes.size()) return std::nullopt;
    sections.*part = bytes.substr(0, size);
    bytes.remove_prefix(size);
  }
  sections.footer = bytes;
  return sections;
}

void append_data_front(const DataFront& front, std::string& out) {
  char sizes[5];
  put_stored_size(sizes, front.content_size);
  sizes[4] = static_cast<char>(front.bytes.size());
  out.append(sizes, sizeof sizes).append(front.bytes);
}

std::optional<DataFront> take_data_front(std::string_view& fronts) {
  if (fronts.size() < 5) return std::nullopt;
  const DataFront front{fronts.substr(5, static_cast<std::uint8_t>(fronts[4])),
                        get_stored_size(fronts.data())};
  fronts.remove_prefix(5 + front.bytes.size());
  return front;
}

}  // namespace warren::amqp10

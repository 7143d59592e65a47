#pragma once
// The native section of a stored AMQP 1.0 message: the bytes that stood around the record's body.
// The header is not among them, because the record's properties hold its fields. Pure.
// Shape: u8 1 if the record's body is encoded sections, else 0; u32 sizes of the annotations, the
// properties, the application properties and the data fronts; those four; the footer to the end.
// Numbers are little-endian.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace warren::amqp10 {

/// Each section is encoded as the publisher sent it, or is empty.
struct StoredSections {
  /// True if the record's body is amqp-value or amqp-sequence sections. Otherwise it is the joined
  /// contents of the data sections.
  bool encoded_body{false};
  std::string_view message_annotations, properties, application_properties;
  /// One DataFront for each data section. If it is empty, there is one in the shortest encoding.
  std::string_view data_fronts;
  std::string_view footer;
};

void append_stored_sections(const StoredSections& sections, std::string& out);
/// Returns nothing for malformed bytes.
std::optional<StoredSections> read_stored_sections(std::string_view bytes);

/// The descriptor, constructor and size of one data section.
/// Shape: u32 size of the contents, u8 size of `bytes`, `bytes`.
struct DataFront {
  std::string_view bytes;
  std::size_t content_size{0};
};

void append_data_front(const DataFront& front, std::string& out);
/// Takes the first one off `fronts`. Returns nothing at their end.
std::optional<DataFront> take_data_front(std::string_view& fronts);

}  // namespace warren::amqp10

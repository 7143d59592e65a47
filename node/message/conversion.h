#pragma once
// Converts the properties of a message between protocols. A message is stored as its publisher sent
// it, and is converted when a consumer of another protocol, or an exchange, needs its properties.

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "node/message/group_by.h"
#include "node/message/message.h"
#include "node/message/properties.h"
#include "node/message/routed_properties.h"

namespace warren::broker {

/// The parts of a native section that a deduplication window compares.
struct NativeIdentity {
  /// Takes the name of an entry in a map, or a reply address.
  using IsCompared = std::function<bool(std::string_view)>;

  std::string_view message_id;  ///< as it is encoded; empty if the section has none
  /// These are equal for sections that differ only in the order of their maps. Logs store their
  /// hash, so they must never change.
  std::string bytes;
};

/// The conversions of one native format. None may fail: a value that the other side cannot
/// represent is left out. `to_basic` must cope with any bytes.
struct NativeConverter {
  amqp::BasicProperties (*to_basic)(std::string_view section){nullptr};
  std::string (*from_basic)(const amqp::BasicProperties& properties){nullptr};
  /// Finds a header or the group-id in place, with the text that group_key() describes.
  std::string_view (*group_key)(std::string_view section, const GroupBy& by,
                                std::string& scratch){nullptr};
  NativeIdentity (*identity)(std::string_view section,
                             const NativeIdentity::IsCompared& is_compared){nullptr};
  NativeId (*id)(std::string_view section, IdProperty property){nullptr};
};

/// Sets the converter of a format for the whole process. Requires: no other thread converts.
void install_converter(NativeFormat format, NativeConverter converter);

/// Returns the encoded AMQP 0-9-1 properties of a message: those of its native section, overlaid
/// with the stored ones. The values that the broker acts on or checks come from the stored
/// properties alone. A section in a format without a converter adds nothing.
std::string basic_properties(const MessageView& message);

/// Returns the section that a consumer of `format` gets: the publisher's own bytes if it used that
/// format, and a conversion otherwise. Requires: `format` has a converter.
std::string section_for(NativeFormat format, const MessageView& message);

/// Returns the section's header or group-id, of any length. It is empty if there is none.
std::string_view native_group_key(const NativeSection& native, const GroupBy& by,
                                  std::string& scratch);

/// The result is empty for a section without a message id.
NativeIdentity native_identity(const NativeSection& native,
                               const NativeIdentity::IsCompared& is_compared);

NativeId native_id(const NativeSection& native, IdProperty property);

/// The properties by which exchanges route a message. Without a native section, these are the
/// given views and nothing is copied.
class RoutingProperties {
 public:
  /// Requires: `headers` are the encoded headers of `stored`, and both outlive this object.
  RoutingProperties(std::string_view stored, std::string_view headers,
                    const std::optional<NativeSection>& native);
  RoutingProperties(const RoutingProperties&) = delete;
  RoutingProperties& operator=(const RoutingProperties&) = delete;

  RoutedProperties props() const { return {props_, native_ ? &*native_ : nullptr}; }
  std::string_view headers() const { return headers_; }

 private:
  std::string converted_;
  std::string_view props_, headers_;
  std::optional<NativeSection> native_;
};

inline std::optional<NativeSection> native_of(const MessageView& message) {
  return message.has_native() ? std::optional(message.native()) : std::nullopt;
}

}  // namespace warren::broker

#pragma once
// The keys of a shovel's definition that change the messages for a destination in AMQP 1.0. Pure.

#include <boost/json/object.hpp>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"

namespace warren::shovel {

/// Each value is encoded in the types of AMQP 1.0.
struct SectionChanges {
  using Entries = std::map<std::string, std::string, std::less<>>;
  std::map<std::size_t, std::string> properties;  ///< by their position in the section
  Entries application_properties, message_annotations;
  std::vector<std::string> unknown_properties;
};

/// Reads dest-properties, dest-application-properties and dest-message-annotations.
/// Errors: invalid_argument, which names the key.
Result<SectionChanges> read_section_changes(const boost::json::object& definition);

}  // namespace warren::shovel

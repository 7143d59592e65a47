#pragma once
// The compatibility level of a document of definitions, and what an import does about it. Pure.

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

struct ImportedLevel {
  /// The level that the cluster takes before the import.
  std::optional<metadata::CompatLevel> of_cluster;
  /// The level of the queues for which the document names none.
  metadata::CompatLevel of_queues{metadata::CompatLevel::v3_10};
  /// Tells the operator that the cluster's level changes, or that it differs from the document's.
  std::string warning;
};

/// With `may_change`, an empty cluster whose level nobody has chosen takes that of the document.
ImportedLevel imported_level(const boost::json::object& document,
                             const metadata::Catalogue& catalogue, bool may_change);

/// The level of the broker that has exported the document; nothing if it names no version.
std::optional<metadata::CompatLevel> level_of_document(const boost::json::object& document);

/// Whether RabbitMQ before 3.13 has exported the document. It hashed a header with its type.
bool hashes_header_types(const boost::json::object& document);

/// Whether the document may be an export of a release that ignored the arguments for message
/// groups. The export of one virtual host names no release, so it always may.
bool predates_message_groups(const boost::json::object& document);

/// Whether Warren may have exported the document, which has objects in the list `section`. Its
/// export of one virtual host looks like that of the RabbitMQ whose version it names.
bool may_be_own_export(const boost::json::object& document, std::string_view section);

}  // namespace warren::broker

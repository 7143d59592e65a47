#pragma once
// Reads several documents of definitions as one, and tells all that they state. Pure.

#include <set>
#include <span>
#include <string>
#include <vector>

#include "node/broker/definitions/definitions.h"

namespace warren::broker {

struct DefinitionsDocument {
  std::string name;  ///< begins the errors of the document, unless it is empty
  std::string text;
};

struct DocumentRules {
  std::string default_vhost{};  ///< of the objects that name none
  /// The documents describe a wanted state. One without a list of definitions, or with a misspelt
  /// one, is then refused, and a user without a password field keeps its password.
  bool describes_state{false};
  bool goes_on{false};  ///< a faulty object is left out, and added to Statements::refusals
};

struct Statements {
  std::vector<metadata::Command> needed;  ///< as import_definitions() gives them
  /// The other objects of the documents, which exist. A queue or an exchange may differ from this.
  std::vector<metadata::Command> restated;
  /// The errors in the definitions of existing queues and exchanges, which an import skips.
  std::vector<std::string> faults;
  std::set<std::string, std::less<>> lists;  ///< the keys of the lists that the documents have
  std::vector<Error> refusals;               ///< each with its document and its line
};

/// An object may refer to one in any other document. Errors: those of import_definitions().
/// Requires: there is exactly one document if `options.source` is set.
Result<Statements> read_documents(std::span<const DefinitionsDocument> documents,
                                  const metadata::Catalogue& catalogue,
                                  const ImportOptions& options, const DocumentRules& rules);

}  // namespace warren::broker

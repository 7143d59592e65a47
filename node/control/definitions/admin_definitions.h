#pragma once
// The control methods that import definitions, compare them with the catalogue, and apply them.

#include <functional>
#include <vector>

#include "node/broker/definitions/documents.h"
#include "node/control/admin.h"

namespace warren::server {

/// Runs once, on another thread than the loop's.
using ReadDocuments = std::function<Result<std::vector<broker::DefinitionsDocument>>()>;

/// These take the arguments of the methods of the same names, apart from the documents.
void import_definitions(const AdminCall& call, ReadDocuments read);
void apply_definitions(const AdminCall& call, ReadDocuments read);

void add_definitions_methods(AdminTable& table);

}  // namespace warren::server

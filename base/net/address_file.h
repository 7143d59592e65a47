#pragma once
// The file in which a node keeps the last good addresses. Its first line names the node, and each
// further line has a peer, an address and a port. Both functions block.

#include <map>
#include <string>

#include "base/net/endpoint.h"
#include "base/result.h"

namespace warren::net {

struct AddressFile {
  using Entries = std::map<std::string, Endpoint>;

  std::string path;
  std::string owner;  ///< the node's name

  /// Skips damaged lines. A file that is missing, unreadable or another node's has no entries, so a
  /// renamed copy of a node does not dial the peers of its original.
  Entries read() const;
  /// Replaces the file atomically. Errors: io.
  Result<void> write(const Entries& entries) const;
};

}  // namespace warren::net

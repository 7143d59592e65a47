#pragma once
// The files that hold revocation lists and the certificates of their authorities. Each file is read
// by itself, and only when it has changed. Owner: one thread at a time, which may wait for the
// disc.

#include <functional>

#include "base/net/revocation_list.h"

namespace warren::net {

struct RevocationFile {
  /// The lists in the file, and its earlier ones for as long as nothing usable replaces them.
  RevocationLists lists;
  Certificates certificates;
  std::string fault;  ///< why the file is not read in full; empty if it is
  /// The file has been unreadable since the first reading, so any authority's list may be in it.
  bool is_unknown{false};
  std::string stamp, digest;
};

class RevocationFiles {
 public:
  using ByPath = std::map<std::string, RevocationFile>;
  /// Checks the signatures of a file's new lists.
  using Verify = std::function<void(const RevocationFile&)>;

  /// Each source is a folder or a file. Returns whether the lists have changed.
  bool read(const std::vector<std::string>& sources, const Verify& verify);
  const ByPath& all() const { return files_; }

 private:
  RevocationFile read_file(const std::string& path, bool is_in_folder, const Verify& verify) const;
  RevocationFile parse_file(const std::string& path, std::string_view bytes,
                            bool is_in_folder) const;

  ByPath files_;
  bool is_first_reading_{true};
};

}  // namespace warren::net

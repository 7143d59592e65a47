#pragma once
// Converts the objects of a catalogue to rows in small steps, while commands continue to change the
// catalogue.

#include <functional>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::metadata {

/// An object that exists throughout the walk is returned exactly once. Rows from different steps
/// may be inconsistent, so Catalogue::restored() drops dangling references. The catalogue must
/// outlive the walk.
class RowWalk {
 public:
  explicit RowWalk(const Catalogue& catalogue);
  /// Appends the next few rows. Returns false after the last rows.
  bool next(std::vector<RowChange>& out);

 private:
  using Section = std::function<bool(std::vector<RowChange>& out)>;
  template <class Map>
  void add(const Map& map);
  template <class Make>
  void add_list(Make make);
  template <class Map>
  void add_of_vhosts(Map Vhost::*map);

  const Catalogue& catalogue_;
  std::vector<Section> sections_;
  std::size_t at_{0};
};

}  // namespace warren::metadata

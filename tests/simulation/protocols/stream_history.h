#pragma once
// The checker of one stream. It knows only what clients have published and read.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace warren::simulation {

/// Each method throws a Violation if its event breaks an invariant.
class StreamHistory {
 public:
  StreamHistory(std::string name, bool trimmed) : name(std::move(name)), trimmed(trimmed) {}

  /// The bodies of one publisher are given in the order of their publishing ids.
  void published(const std::string& publisher, const std::string& body, bool wanted_by_filter);
  void confirmed(const std::string& body) { records_.at(body).confirmed = true; }
  void read(std::uint64_t offset, const std::string& body);
  /// Names a confirmed record that is not among `bodies`, or returns "".
  std::string missing(const std::set<std::string>& bodies, bool filtered) const;

  const std::string name;
  const bool trimmed;  ///< retention removes its old segments

 private:
  struct Record {
    std::string publisher;
    std::size_t order;  ///< among the records of its publisher, from 0
    bool wanted_by_filter;
    bool confirmed{false};
    std::optional<std::uint64_t> offset{};
  };
  void check_for_gaps();

  std::map<std::string, Record> records_;
  std::map<std::uint64_t, std::string> bodies_;
  std::map<std::string, std::map<std::size_t, std::uint64_t>> offsets_;  ///< by publisher and order
  std::map<std::string, std::size_t> published_, stored_;  ///< by publisher; stored below `known_`
  std::uint64_t known_{0};                                 ///< every lower offset has been read
};

}  // namespace warren::simulation

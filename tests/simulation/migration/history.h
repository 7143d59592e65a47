#pragma once
// The fate of each message, and the checks of a migration that has ended.

#include <boost/json/object.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/standby/cluster.h"

namespace warren::simulation::sites {

inline constexpr const char* kStream = "events";
/// Offsets, each with the number of its message.
using StreamMessages = std::vector<std::pair<std::uint64_t, std::size_t>>;

class Application;

struct Route {
  std::string exchange, key;
};

/// The body of a message is its number. A check that fails throws a Violation.
class History {
 public:
  History(Cluster& old, Cluster& here) : old_(old), here_(here) {}

  /// Returns the number of a new message.
  std::size_t note_published(const std::string& queue, const Cluster& site);
  void note_confirmed(std::size_t message) { messages_[message].is_confirmed = true; }
  void note_consumed(std::size_t message, const Cluster& site);
  /// A node of the cluster is down or cut off now.
  void note_disturbed(const Cluster& site) { disturbances_[&site].insert(site.world.now()); }
  /// A leader has used this source in a load.
  void note_source(std::uint64_t source) { sources_.insert(source); }
  Route route_of(std::size_t message) const;
  /// Checks the queue and the route with which a message was found, and returns its number.
  std::size_t identify(const Cluster& site, const std::string& queue, std::string_view body,
                       const Route& found) const;

  /// Reads all queues of both brokers for the checks below. Returns false if one cannot be read.
  bool read_queues();
  void check_nothing_lost() const;
  void check_empty(const Cluster& site) const;
  void check_order(const Cluster& site, const std::string& queue) const;
  /// Lets time pass. The queues in `untouched` still have every message that has moved.
  void check_moved(const boost::json::object& account,
                   const std::set<std::string>& untouched) const;
  void check_duplicates(std::uint64_t reported, bool had_faults) const;
  std::vector<std::size_t> confirmed_in(const std::string& queue) const;

  /// The messages that each reader of the stream has got from each broker.
  std::map<std::pair<const Application*, const Cluster*>, StreamMessages> readings;

 private:
  struct Message {
    std::string queue;
    const Cluster* published_on{nullptr};
    bool is_confirmed{false};
    std::vector<std::pair<const Cluster*, Micros>> consumed{};
    std::size_t queued{0};  ///< copies on both brokers
  };

  std::uint64_t loaded_into(const std::string& queue) const;
  bool was_calm(const Cluster& site, Micros at) const;

  Cluster &old_, &here_;
  std::set<std::uint64_t> sources_;
  std::vector<Message> messages_;
  std::map<const Cluster*, std::set<Micros>> disturbances_{{&old_, {}}, {&here_, {}}};
  std::map<const Cluster*, std::map<std::string, std::vector<std::size_t>>> contents_;
};

}  // namespace warren::simulation::sites

#pragma once
// Moves the retained messages of one virtual host. Each round collects the names of topics, and
// then merges those topics that may have changed. Pure.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/migration/mqtt/old_mqtt.h"
#include "node/migration/mqtt/retained_reader.h"

namespace warren::migration {

class RetainedSync {
 public:
  /// `room` is the number of further topics that all virtual hosts together may remember.
  RetainedSync(Context& context, std::string vhost, std::size_t& room);
  ~RetainedSync() { room_ += topics_.size(); }
  RetainedSync(const RetainedSync&) = delete;
  RetainedSync& operator=(const RetainedSync&) = delete;

  void tick(const OldMqtt& old);
  void report(Report& report) const;
  void note_topic(std::string_view name) { remember(name); }
  /// Reads every topic again.
  void distrust() { ++generation_; }

 private:
  struct Topic {
    std::string name;              ///< with its dots, if any source knows them
    std::uint64_t generation{0};   ///< of its last merge; 0 if it is due
    std::uint64_t revision{0};     ///< of this cluster's message at that merge
    std::uint64_t returned_in{0};  ///< the generation of its last return
    Millis published_at{0};
    std::optional<std::uint64_t> returned{};
    std::vector<std::uint64_t> returned_payloads{};  ///< as in RetainedReading
    std::uint8_t retries{0};                         ///< of a return that a node has not stored
    bool is_kept{false};                             ///< it is remembered even without a message
    bool was_cleared{false}, is_missing{false}, has_moved{false}, has_returned{false};
  };
  enum class Stage : std::uint8_t { pause, named, marked, stored, merge };
  struct Round {
    Millis since{0};
    Counts counts{};
    std::string error{};
    Sentences left_behind{};
  };

  Topic* remember(std::string_view name);
  void on_traffic(const mqtt::Publish& message);
  void enter(Stage stage);
  void collect_named(const std::set<std::string>& names);
  void collect_entries(const std::string& prefix, Stage next);
  void choose_batch();
  void ask();
  void merge_batch();
  void store(Topic& topic, RetainedDecision decision);
  void count(const Topic& topic);

  Context& context_;
  const std::string vhost_;
  std::size_t& room_;
  std::optional<RetainedReader> reader_;
  std::vector<std::string> link_errors_;
  std::map<std::string, Topic> topics_;  ///< by topic_on_old()
  std::uint64_t generation_{1};
  Stage stage_{Stage::pause};
  std::string cursor_;
  std::vector<Topic*> batch_;
  std::size_t storing_{0};
  Round round_, last_;
  Millis asked_at_{0}, resume_at_{0};
  bool listens_{true}, has_overflowed_{false};
  Lifetime lifetime_;
};

}  // namespace warren::migration

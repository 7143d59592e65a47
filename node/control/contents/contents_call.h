#pragma once
// What read_contents and load_contents have in common. A call names several queues. Each item runs
// on this node or is passed to the queue's leader, and has a result of its own.

#include <boost/json.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/replica/reads/entry_loader.h"
#include "node/control/admin.h"
#include "node/queues/contents/contents_jobs.h"

namespace warren::server {

/// Requires: the app runs.
broker::ContentsHost contents_host(App& app);

/// Owner: the loop's thread. The steps, timers and calls to other nodes keep the object alive.
class ContentsCall : public std::enable_shared_from_this<ContentsCall> {
 public:
  static constexpr std::size_t kItemsMax = 1024;

  virtual ~ContentsCall() = default;
  ContentsCall(const ContentsCall&) = delete;
  ContentsCall& operator=(const ContentsCall&) = delete;

  void start();

 protected:
  struct Item {
    boost::json::object args;
    std::string_view input;  ///< its part of the call's raw bytes
    metadata::QueueDef def;
    std::optional<boost::json::object> result;
    std::string output;  ///< its part of the answer's raw bytes
  };

  /// `patience` is the time for which an item may wait on this node.
  ContentsCall(AdminCall call, const char* method, Millis patience);

  /// Whether this node tries the item although another one leads the queue. If that fails, the
  /// leader gets it.
  virtual bool tries_as_follower(const Item&) const { return false; }
  /// Does a short part of the item. With `done` it has set the item's result.
  virtual Result<broker::ContentsStep> step(std::size_t number, Item& item) = 0;
  /// Whether the later items of the same queue have to wait for this one.
  virtual bool holds_up_its_queue(std::size_t /*number*/) const { return false; }
  /// Changes the arguments of a call to another node, which gets `items` of the items.
  virtual void adapt(boost::json::object& /*args*/, std::size_t /*items*/) {}

  std::size_t item_count() const { return items_.size(); }
  /// Whether an item that waits now will fail.
  bool is_out_of_time() const;
  /// The host for the jobs of this call.
  broker::ContentsHost host();

  const AdminCall call_;

 private:
  Result<void> read_items();
  const metadata::QueueDef* find_queue(const boost::json::object& args) const;
  void await_elections(bool up_to_date);
  void route(bool up_to_date);
  const metadata::MemberDef* other_leader(const metadata::QueueDef& def) const;
  void run();
  bool step_next();
  bool awaits_disc();
  void resume();
  bool end_round();
  void forward(const std::string& node, const std::vector<std::size_t>& numbers);
  void take_answer(const std::vector<std::size_t>& numbers,
                   const Result<transport::CallAnswer>& answer);
  void answer_if_complete();

  const char* const method_;
  const Millis until_;
  std::vector<Item> items_;
  std::vector<std::size_t> here_;            ///< the items that run here in this round, in order
  std::size_t at_{0};                        ///< index into `here_`
  std::vector<std::size_t> waiting_;         ///< the items for the next round
  std::vector<metadata::QueueUid> held_up_;  ///< queues whose items wait in this round
  std::vector<std::size_t> given_up_;        ///< failed on this follower
  unsigned rounds_{0};
  bool answered_{false};
  replica::EntryLoader loader_{replica::EntryLoader::Mode::ahead};
  bool is_paused_{false};  ///< the current item waits for the disc
  bool has_timer_{false};
};

}  // namespace warren::server

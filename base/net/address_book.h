#pragma once
// What a process knows about the addresses of the hosts that it dials: the latest answer for each
// name, and the address at which each peer was last reached. A peer is a node's name, or the
// "host:port" of another broker. Owner: any thread. Only keep_in() blocks.

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/net/address_file.h"
#include "base/net/endpoint.h"
#include "base/net/resolver.h"
#include "base/result.h"

namespace warren::net {

/// Requires: a shared_ptr owns it.
class AddressBook : public std::enable_shared_from_this<AddressBook> {
 public:
  /// Errors: those of query_host().
  using Answer = Result<std::vector<std::string>>;
  using Resolve = std::function<Answer(const std::string& host)>;
  using OnAnswer = std::function<void(const Answer&)>;
  using Clock = std::chrono::steady_clock;

  /// The limit for hosts, and for peers. Beyond it, the entry that was unused longest is dropped.
  static constexpr std::size_t kEntriesMax = 1024;
  static constexpr std::size_t kParallelLookUpsMax = 32;

  /// The addresses that can be tried without waiting for a name server.
  struct Known {
    std::vector<std::string> answer;  ///< the latest one, however late it came
    std::optional<Endpoint> last_good;
    std::optional<Endpoint> called_from;

    bool empty() const { return answer.empty() && !last_good && !called_from; }
  };

  /// Without `resolve`, the system's resolver is used.
  explicit AddressBook(Resolve resolve = {}) : resolve_(std::move(resolve)) {}
  static const std::shared_ptr<AddressBook>& of_process();

  /// Loads the last good addresses. From then on, a thread of the book writes every change.
  void keep_in(AddressFile file);
  /// The reason why the last write failed, or an empty text. The next connection repeats the write.
  std::string write_failure() const;

  /// Starts a look-up, or joins the one that is running for this host, and returns when it began.
  /// `done` is called on any thread, this one included, unless `owner` has expired.
  Clock::time_point look_up(const std::string& host, std::weak_ptr<void> owner, OnAnswer done);
  Known known(const std::string& host, const std::string& peer) const;

  void note_reached(const std::string& peer, const Endpoint& at);
  /// An authenticated peer has connected from this address, and listens on this port. The address
  /// may be that of a proxy, so it reaches the file only through note_reached().
  void note_caller(const std::string& peer, const Endpoint& from);
  void forget(const std::string& peer);

 private:
  struct Host {
    std::vector<std::string> answer;
    std::optional<Clock::time_point> asked_at;  ///< set while a look-up runs
    std::vector<std::pair<std::weak_ptr<void>, OnAnswer>> waiting;
    std::uint64_t used{0};
  };
  struct Peer {
    std::optional<Endpoint> last_good, called_from;
    std::uint64_t used{0};
  };

  void take_answer(const std::string& host, const Answer& answer);
  void write_file();
  // These need the lock.
  Peer& use_peer(const std::string& peer);
  void write_soon();

  const Resolve resolve_;
  Workers resolvers_{kParallelLookUpsMax, kEntriesMax};
  Workers writer_{1, 1};
  mutable std::mutex lock_;
  std::map<std::string, Host> hosts_;
  std::map<std::string, Peer> peers_;
  std::uint64_t uses_{0};
  AddressFile file_;
  std::string write_failure_;
};

}  // namespace warren::net

#include "node/standby/link/responder.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/plumbing/json_reader.h"
#include "node/queues/stream/stream_follower.h"
#include "node/standby/link/queue_puller.h"

namespace warren::standby {
namespace {

using metadata::SiteDef;
using metadata::SiteRole;

Done as_empty_answer(Reply reply) {
  return [reply = std::move(reply)](const Result<void>& result) {
    result ? reply(Body{}) : reply(result.error());
  };
}

/// Otherwise this node would confirm messages as soon as a second node returns.
void fence_node_if_succeeded(SiteEnv& env, const Body& greeting) {
  const auto peer = decode_hello(greeting);
  if (!peer) return;
  auto fenced = fenced_by(env.catalogue().cluster(), *peer, members_of(env.catalogue(), peer->id));
  if (!fenced || *fenced == env.catalogue().cluster().site) return;
  env.fence_this_node(*fenced);
}

Body packed_changes(const json::object& listed) {
  Body answer;
  ByteWriter out(answer.bytes);
  for (const json::value& row : array_in(listed, "queues"))
    if (row.is_object())
      for (const char* key : {"uid", "version", "end", "messages"})
        out.u64(number_in(row.get_object(), key));
  answer.fields["since"] = value_in(listed, "since");
  if (const std::uint64_t count = number_in(listed, "leaderless"); count != 0)
    answer.fields["incomplete"] =
        fmt::format("{} queues of the primary have no leader that answers", count);
  return answer;
}

/// The rows of the answer are in the order of `uids`.
void add_priority_schemes(const metadata::Catalogue& catalogue,
                          const std::vector<metadata::QueueUid>& uids, Body& answer) {
  json::array* rows = answer.fields["queues"].if_array();
  for (std::size_t i = 0; rows != nullptr && i < std::min(rows->size(), uids.size()); ++i) {
    const metadata::QueueDef* queue = catalogue.find_queue(uids[i]);
    json::object* row = (*rows)[i].if_object();
    if (row != nullptr && queue != nullptr && queue->revision != 0)
      (*row)["priority_scheme"] = priority_scheme(*queue);
  }
}

/// A standby would misread what a flag changes if it has greeted without that flag. The error makes
/// it connect again and compare the flags.
Result<void> check_flags_of_standby(const metadata::Catalogue& catalogue,
                                    const std::vector<std::string>& greeted) {
  for (const std::string& flag : catalogue.cluster().flags)
    if (std::ranges::count(greeted, flag) == 0)
      return make_error(
          Errc::unsupported,
          fmt::format("the primary has enabled the feature flag {}, which this cluster needs too",
                      flag));
  return {};
}

}  // namespace

void end_hand_over(SiteEnv& env, const char* why) {
  SiteDef site = env.catalogue().cluster().site;
  if (site.role != SiteRole::handing_over) return;
  env.log().warning(LogArea::cluster, "standby: the switchover to '{}' is given up: {}",
                    site.peer_name, why);
  site.role = SiteRole::primary;
  change_site(env, std::move(site), [](const Result<void>&) {});
}

void Responder::serve(const std::string& method, const Body& request, Reply reply) {
  if (!env_.in_majority()) {
    if (method == "hello") fence_node_if_succeeded(env_, request);
    return reply(
        make_error(Errc::unavailable, "that node does not reach a majority of its cluster"));
  }
  if (method == "hello") return hello(request, reply);
  if (!peer_) return reply(make_error(Errc::invalid_argument, "a connection begins with hello"));
  if (method == "fence") return fence(*peer_, request, std::move(reply));
  if (method == "members") return members(*peer_, request, reply);
  if (auto readable = check_readable(); !readable) return reply(readable.error());
  if (method == "definitions") return definitions(*peer_, request, std::move(reply));
  if (method == "profile") return env_.profile(std::move(reply));
  if (method == "detach")
    return commit_all(env_, forget_standbys(env_.catalogue(), peer_->id),
                      as_empty_answer(std::move(reply)));
  if (method == "changes") return changes(*peer_, request, std::move(reply));
  if (method == "read") return read(*peer_, request, std::move(reply));
  if (method == "read_ahead") return chains_.serve(request, std::move(reply));
  if (method == "freeze") return freeze(*peer_, std::move(reply));
  if (method == "hand_over") return hand_over(request, std::move(reply));
  if (method != "thaw")
    return reply(make_error(Errc::unsupported, "the primary does not know the request " + method));
  thaw();
  reply(Body{});
}

/// Only the standby of this very primary gets its data. So the connection ends when either changes.
Result<void> Responder::check_readable() const {
  const metadata::ClusterDef& own = env_.catalogue().cluster();
  if (own.site.role == SiteRole::standby || own.site.role == SiteRole::fenced)
    return make_error(Errc::conflict, fmt::format("'{}' is not a primary any more", own.name));
  if (!peer_ || peer_->role != SiteRole::standby || peer_->peer_id != own.id ||
      peer_->epoch != own.site.epoch)
    return make_error(Errc::conflict, fmt::format("this cluster does not follow '{}'", own.name));
  return {};
}

void Responder::hello(const Body& request, const Reply& reply) {
  auto peer = decode_hello(request);
  if (!peer) return reply(peer.error());
  peer_ = std::move(*peer);
  reply(encode_hello(hello_of(env_.catalogue().cluster())));
}

/// The answer does not wait for the commit, because the primary repeats the request.
void Responder::members(const Hello& peer, const Body& request, const Reply& reply) {
  const SiteDef& site = env_.catalogue().cluster().site;
  if (peer.id == site.peer_id && (site.fencing || peer.epoch >= site.epoch))
    commit_all(env_, record_members_of_primary(env_.catalogue(), addresses_in(request.fields)),
               [](const Result<void>&) {});
  reply(Body{});
}

/// A standby is recorded before it gets any definition. So a node that starts later asks every
/// cluster that can be promoted.
void Responder::definitions(const Hello& peer, const Body& request, Reply reply) {
  KnownStandby standby{peer.id, peer.name, addresses_in(request.fields)};
  Commands record = standby == recorded_ ? Commands() : record_standby(env_.catalogue(), standby);
  const auto send_page = [this, flags = peer.flags, reply = std::move(reply)](Result<Body> page) {
    if (const auto usable = check_flags_of_standby(env_.catalogue(), flags); !usable)
      return reply(usable.error());
    if (page) {
      page->fields["level"] = compat_level_name(env_.catalogue().cluster().level);
      page->fields["addresses"] = to_json_array(env_.own_addresses());
    }
    reply(std::move(page));
  };
  commit_all(env_, std::move(record),
             [this, alive = std::weak_ptr(alive_), standby = std::move(standby),
              send_page](const Result<void>& result) {
               if (alive.expired()) return;
               if (!result) return send_page(result.error());
               recorded_ = standby;
               feed_.next_page(send_page);
             });
}

void Responder::changes(const Hello& peer, const Body& request, Reply reply) {
  heard_(peer, request.fields);
  Body list;
  if (const json::value* since = request.fields.if_contains("since");
      since != nullptr && !since->is_null())
    list.fields["since"] = *since;
  env_.call("list_contents", std::move(list), [reply = std::move(reply)](const Result<Body>& rows) {
    rows ? reply(packed_changes(rows->fields)) : reply(rows.error());
  });
}

void Responder::read(const Hello& peer, const Body& request, Reply reply) {
  json::array items;
  std::vector<metadata::QueueUid> uids;
  for (const json::value& asked : array_in(request.fields, "queues")) {
    if (!asked.is_object() || items.size() == QueuePuller::kQueuesPerJob)
      return reply(make_error(Errc::invalid_argument, "a malformed request for messages"));
    json::object item{{"mirror", true}};
    for (const char* key : {"uid", "from", "live_from", "max_bytes"})
      item[key] = number_in(asked.get_object(), key);
    uids.push_back(number_in(item, "uid"));
    items.emplace_back(std::move(item));
  }
  Body call{{{"leader", true}, {"routes", true}, {"max_bytes", kReadBytes}}};
  call.fields["queues"] = std::move(items);
  env_.call("read_contents", std::move(call),
            [&env = env_, flags = peer.flags, uids = std::move(uids),
             reply = std::move(reply)](Result<Body> slices) {
              // The check follows the read, because a flag may be enabled while the read waits.
              if (const auto usable = check_flags_of_standby(env.catalogue(), flags); !usable)
                return reply(usable.error());
              if (slices) {
                slices->fields["offers_read_ahead"] = true;
                add_priority_schemes(env.catalogue(), uids, *slices);
              }
              reply(std::move(slices));
            });
}

void Responder::freeze(const Hello& peer, Reply reply) {
  SiteDef site = env_.catalogue().cluster().site;
  if (site.role != SiteRole::primary)
    return reply(make_error(Errc::conflict, "another switchover is under way"));
  // A standby has neither the state of a migration nor the outboxes of its streams.
  if (broker::is_migration_running(env_.catalogue()))
    return reply(make_error(Errc::conflict, "the primary runs a migration; end that first"));
  site.role = SiteRole::handing_over;
  if (site.peer_id != peer.id) {
    site.addresses.clear();
    site.fencing = false;
  }
  site.peer_id = peer.id;
  site.peer_name = peer.name;
  frozen_in_ = site.revision + 1;
  change_site(
      env_, std::move(site),
      [&env = env_, revision = frozen_in_, reply = std::move(reply)](const Result<void>& frozen) {
        frozen ? env.await_quiet(revision, reply) : reply(frozen.error());
      });
}

void Responder::thaw() {
  if (frozen_in_ != 0 && env_.catalogue().cluster().site.revision == std::exchange(frozen_in_, 0))
    end_hand_over(env_, "the standby has not completed it");
}

/// The revision proves that no client has been served since the standby's last reads.
void Responder::hand_over(const Body& request, Reply reply) {
  SiteDef site = env_.catalogue().cluster().site;
  if (site.role != SiteRole::handing_over || site.revision != frozen_in_)
    return reply(make_error(Errc::conflict, "the primary has given up the switchover"));
  site.role = SiteRole::standby;
  site.fencing = false;
  site.copies_since = site.revision + 1;
  site.complete_until_ms = 0;
  ++site.epoch;
  // Addresses that an operator gave for this peer earlier are better than guessed ones.
  if (site.addresses.empty() || flag_in(request.fields, "given"))
    site.addresses = addresses_in(request.fields);
  change_site(env_, std::move(site), as_empty_answer(std::move(reply)));
}

void Responder::fence(const Hello& peer, const Body& request, Reply reply) {
  auto site = fenced_by(env_.catalogue().cluster(), peer, addresses_in(request.fields));
  if (!site) return reply(site.error());
  if (*site == env_.catalogue().cluster().site) return reply(Body{});
  change_site(env_, std::move(*site), as_empty_answer(std::move(reply)));
}

}  // namespace warren::standby

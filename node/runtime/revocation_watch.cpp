#include "node/runtime/revocation_watch.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <array>

#include "base/net/revocation_store.h"
#include "cluster/transport/sockets/encryption.h"
#include "cluster/transport/sockets/tls_files.h"
#include "node/config/listener_tls.h"
#include "node/net/tls.h"

namespace warren::server {

namespace {

using net::ListState;

std::string list_time_text(std::time_t time) { return fmt::format("{:%F %T}", fmt::gmtime(time)); }

}  // namespace

void open_revocation_lists(const config::Config& config, Logger& log) {
  const config::TlsSettings clients = config::listener_tls(config, "ssl_options.");
  net::RevocationSources sources{listener_tls_options(clients).revocation, clients.crl_paths};
  if (clients.verify_peer) sources.client_ca_file = clients.ca_file;
  for (const char* prefix :
       {"management.ssl.", "prometheus.ssl.", "web_mqtt.ssl.", "web_stomp.ssl."})
    if (const config::TlsSettings port = config::listener_tls(config, prefix); port.verify_peer)
      sources.other_ca_files.push_back(port.ca_file);
  if (transport::encryption_policy().verifies_certificates)
    sources.other_ca_files.push_back(transport::tls_in_use().ca);
  net::RevocationStore& store = net::RevocationStore::of_process();
  store.open(std::move(sources), std::time(nullptr));
  const auto report = store.report();
  for (const net::ListReport& list : report->lists)
    if (list.state == ListState::unreadable)
      log.warning(LogArea::general, "the node starts without some lists: {}: {}", list.file,
                  list.reason);
}

std::vector<boost::json::object> revocation_list_rows() {
  constexpr std::array kStates{"in_force",      "superseded", "outdated",
                               "not_yet_valid", "unused",     "unreadable"};
  const auto report = net::RevocationStore::of_process().report();
  std::vector<boost::json::object> rows;
  for (const net::ListReport& list : report->lists) {
    boost::json::object& row = rows.emplace_back();
    row["file"] = list.file;
    row["state"] = kStates.at(static_cast<std::size_t>(list.state));
    row["reason"] = list.reason;
    if (list.state == ListState::unreadable) continue;
    row["issuer"] = list.issuer;
    row["kind"] = list.is_delta ? "delta" : "full";
    row["number"] = list.number;
    row["entries"] = list.entries;
    row["this_update"] = list_time_text(list.this_update);
    if (list.next_update) row["next_update"] = list_time_text(*list.next_update);
  }
  return rows;
}

std::shared_ptr<const net::RevocationReport> RevocationWatch::tick(Logger& log) {
  net::RevocationStore& store = net::RevocationStore::of_process();
  if (!store.is_on()) return {};
  // Without a free thread, the files are read here after all.
  if (reading_.valid() && reading_.wait_for(std::chrono::seconds(0)) != std::future_status::timeout)
    if (reading_.get())
      log.info(LogArea::general,
               "new TLS connections are checked against changed revocation lists");
  if (!reading_.valid())
    reading_ = std::async(std::launch::async | std::launch::deferred,
                          [&store] { return store.refresh(std::time(nullptr)); });
  return store.report();
}

}  // namespace warren::server

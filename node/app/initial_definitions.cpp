#include "node/app/initial_definitions.h"

#include <utility>

#include "node/app/app_options.h"
#include "node/app/definitions_path.h"
#include "node/broker/definitions/without_effect.h"
#include "node/config/formats/text_file.h"
#include "node/config/remote_definitions_settings.h"
#include "node/net/loop.h"
#include "node/outbound/curl_client.h"

namespace warren::server {

namespace {

constexpr Millis kDownloadConnectMs = 10'000;
constexpr Millis kFirstDownloadMs = 120'000;
/// A node that has definitions already does not keep its clients waiting for as long.
constexpr Millis kLaterDownloadMs = 20'000;
constexpr std::size_t kDownloadMax = std::size_t{256} << 20;

Result<std::string> document_of(const Result<outbound::HttpResponse>& answer) {
  if (!answer) return answer.error();
  if (answer->status / 100 != 2)
    return make_error(Errc::unavailable, fmt::format("the server answers {}", answer->status));
  return config::plain_text(answer->body);
}

}  // namespace

InitialDefinitions::InitialDefinitions(const Links& links, Done done)
    : links_(links),
      done_(std::move(done)),
      fresh_(links.broker.catalogue().users().empty() &&
             links.broker.catalogue().vhosts().empty()) {}

InitialDefinitions::~InitialDefinitions() = default;

/// Loads the sources one after the other, because later ones may refer to earlier ones.
void InitialDefinitions::load_next() {
  const std::vector<std::string>& paths = links_.settings.definitions;
  const bool downloads = links_.remote != nullptr && !links_.remote->url.empty();
  const bool all_loaded = next_ == paths.size() + (downloads ? 1 : 0);
  if (const auto& site = links_.broker.catalogue().cluster().site; site.passive()) {
    if (!all_loaded)
      links_.log.info(LogArea::general, "definitions are not loaded: {}",
                      metadata::site_refusal(site));
    return finish({});
  }
  if (all_loaded) return create_defaults();
  const std::size_t index = next_++;
  if (index == paths.size()) return download();
  const broker::ImportOptions options = import_options(paths[index]);
  auto commands = read_definitions_path(paths[index], links_.broker.catalogue(), options);
  if (!commands) return finish(commands.error());
  apply(paths[index], std::move(*commands), options);
}

void InitialDefinitions::download() {
  outbound::HttpRequest request;
  request.url = links_.remote->url;
  request.tls = links_.remote->tls;
  request.connect_timeout_ms = kDownloadConnectMs;
  request.timeout_ms = fresh_ ? kFirstDownloadMs : kLaterDownloadMs;
  request.response_max = kDownloadMax;
  request.follow_redirects = true;
  links_.log.info(LogArea::general, "loading definitions from {}",
                  outbound::shown_url(request.url));
  if (request.url.starts_with("http:"))
    links_.log.warning(LogArea::general,
                       "definitions.https.url does not use TLS: anybody on the network between "
                       "this node and the server can add users");
  client_ = outbound::make_curl_client(links_.loop.turns().post);
  client_->send(std::move(request),
                [this](const Result<outbound::HttpResponse>& answer) { downloaded(answer); });
}

/// A node that has stored definitions starts without the server, so that an outage of that server
/// does not keep the broker down. A new node does not, because it would create the default user.
void InitialDefinitions::downloaded(const Result<outbound::HttpResponse>& answer) {
  const std::string source = outbound::shown_url(links_.remote->url);
  const broker::ImportOptions options = import_options(source);
  const auto text = document_of(answer);
  auto commands = text ? broker::import_definitions(*text, links_.broker.catalogue(), options)
                       : Result<std::vector<metadata::Command>>(text.error());
  if (commands && commands->empty() && fresh_)
    commands = make_error(Errc::invalid_argument, "the document defines nothing");
  if (commands) return apply(source, std::move(*commands), options);
  const std::string fault =
      fmt::format("definitions cannot be loaded from {}: {}", source, commands.error().text);
  if (fresh_) return finish(make_error(commands.error().code, fault));
  links_.log.error(LogArea::general, "{}. The node starts with the definitions that it has stored",
                   fault);
  finish({});
}

broker::ImportOptions InitialDefinitions::import_options(const std::string& source) const {
  broker::ImportOptions options;
  options.random = [&env = links_.env](std::span<std::uint8_t> into) {
    env.random({reinterpret_cast<char*>(into.data()), into.size()});
  };
  options.password_hashing = links_.settings.access.password_hashing;
  options.default_queue_type = links_.broker.options().default_queue_type;
  if (links_.settings.definitions_skip_if_unchanged) options.source = source;
  options.keeps_level = !fresh_;
  // A file from before an upgrade declares its transient and deleted objects anew at each start.
  options.ignores_argument_limit = !fresh_;
  options.left_out = std::make_shared<std::vector<std::string>>();
  return options;
}

void InitialDefinitions::apply(const std::string& source, std::vector<metadata::Command> commands,
                               const broker::ImportOptions& options) {
  for (const auto& line : broker::without_effect(commands))
    links_.log.warning(LogArea::general, "{}", line);
  for (const auto& line : *options.left_out) links_.log.warning(LogArea::general, "{}", line);
  auto applied = later([this, source](const Result<void>& result) {
    if (!result)
      return finish(
          make_error(result.error().code, "definitions " + source + ": " + result.error().text));
    links_.log.info(LogArea::general, "definitions of {} loaded", source);
    load_next();
  });
  links_.broker.apply_all(std::move(commands), std::move(applied),
                          {kInternalUser, "", "boot", source});
}

/// On the first start, creates the default virtual host and user, unless loaded definitions contain
/// users or come from a server.
void InitialDefinitions::create_defaults() {
  if (!fresh_ || client_ != nullptr || !links_.broker.catalogue().users().empty())
    return finish({});
  auto commands = default_objects(links_.settings, links_.env, links_.broker.catalogue());
  if (!commands) return finish(commands.error());
  links_.broker.apply_all(std::move(*commands),
                          later([this](Result<void> result) { finish(std::move(result)); }),
                          {kInternalUser, "", "boot"});
}

std::function<void(const Result<void>&)> InitialDefinitions::later(Done then) const {
  return [&loop = links_.loop, alive = std::weak_ptr(alive_),
          then = std::move(then)](const Result<void>& result) {
    loop.post([alive, then, result] {
      if (!alive.expired()) then(result);
    });
  };
}

void InitialDefinitions::finish(Result<void> result) {
  std::exchange(done_, nullptr)(std::move(result));
}

}  // namespace warren::server

#include "node/logins/ldap/server_connection.h"

#include <fmt/core.h>
#include <ldap.h>
#include <openldap.h>

#include <cerrno>
#include <mutex>
#include <utility>

#include "base/net/blocking_socket.h"
#include "base/net/certificates_in_use.h"

namespace warren::logins::ldap {

struct ServerConnection::Transport {
  explicit Transport(int cancel_fd) : socket(cancel_fd) {}

  /// Returns the result as a system call would, and keeps the cause of a failure.
  ber_slen_t report(const Result<std::size_t>& count) {
    if (count) return static_cast<ber_slen_t>(*count);
    if (!fault) fault = count.error();
    errno = ECONNRESET;
    return -1;
  }

  net::BlockingSocket socket;
  std::size_t received{0};  ///< bytes of the current answer
  std::optional<Error> fault;
};

namespace {

ServerConnection::Transport& transport_of(Sockbuf_IO_Desc* layer) {
  return *static_cast<ServerConnection::Transport*>(layer->sbiod_pvt);
}

int set_up_layer(Sockbuf_IO_Desc* layer, void* transport) {
  layer->sbiod_pvt = transport;
  return 0;
}

/// Data always counts as ready, so that the library waits in read_layer and nowhere else.
int control_layer(Sockbuf_IO_Desc* /*layer*/, int option, void* /*argument*/) {
  return option == LBER_SB_OPT_DATA_READY ? 1 : 0;
}

ber_slen_t read_layer(Sockbuf_IO_Desc* layer, void* buffer, ber_len_t size) {
  auto& transport = transport_of(layer);
  if (transport.received + size > kAnswerBytesMax)
    return transport.report(make_error(
        Errc::unavailable, fmt::format("the answer is larger than {} bytes", kAnswerBytesMax)));
  const auto count = transport.socket.read({static_cast<char*>(buffer), size});
  if (count) transport.received += *count;
  return transport.report(count);
}

ber_slen_t write_layer(Sockbuf_IO_Desc* layer, void* bytes, ber_len_t size) {
  auto& transport = transport_of(layer);
  const auto sent = transport.socket.write({static_cast<const char*>(bytes), size});
  return sent ? static_cast<ber_slen_t>(size) : transport.report(sent.error());
}

Sockbuf_IO socket_layer{set_up_layer, nullptr, control_layer, read_layer, write_layer, nullptr};

/// The options override those of the host's ldap.conf.
bool set_up_handle(LDAP* handle, ServerConnection::Transport& transport) {
  const int version = LDAP_VERSION3, aliases = LDAP_DEREF_ALWAYS, no_limit = LDAP_NO_LIMIT;
  ber_len_t message_max = kAnswerBytesMax;
  Sockbuf* buffer = nullptr;
  return ldap_set_option(handle, LDAP_OPT_PROTOCOL_VERSION, &version) == LDAP_OPT_SUCCESS &&
         ldap_set_option(handle, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == LDAP_OPT_SUCCESS &&
         ldap_set_option(handle, LDAP_OPT_DEREF, &aliases) == LDAP_OPT_SUCCESS &&
         ldap_set_option(handle, LDAP_OPT_TIMELIMIT, &no_limit) == LDAP_OPT_SUCCESS &&
         ldap_get_option(handle, LDAP_OPT_SOCKBUF, static_cast<void*>(&buffer)) ==
             LDAP_OPT_SUCCESS &&
         ber_sockbuf_add_io(buffer, &socket_layer, LBER_SBIOD_LEVEL_PROVIDER, &transport) == 0 &&
         ber_sockbuf_ctrl(buffer, LBER_SB_OPT_SET_MAX_INCOMING, &message_max) == 1;
}

std::string filter_of(const Search& search) {
  if (search.attribute.empty()) return "(objectClass=*)";
  std::string filter = "(" + search.attribute + "=";
  for (const char c : search.value) {  // RFC 4515, section 3
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte > '~' || c == '*' || c == '(' || c == ')' || c == '\\')
      filter += fmt::format("\\{:02x}", static_cast<int>(byte));
    else
      filter += c;
  }
  return filter + ")";
}

int scope_of(const Search& search) {
  if (search.scope == Search::Scope::base) return LDAP_SCOPE_BASE;
  return search.scope == Search::Scope::subtree ? LDAP_SCOPE_SUBTREE : LDAP_SCOPE_ONELEVEL;
}

std::optional<Entry> entry_of(LDAP* handle, LDAPMessage* message, const std::string& wanted) {
  const std::unique_ptr<char, void (*)(void*)> dn(ldap_get_dn(handle, message), ldap_memfree);
  if (!dn) return std::nullopt;
  Entry entry{dn.get()};
  if (wanted.empty()) return entry;
  berval** values = ldap_get_values_len(handle, message, wanted.c_str());
  for (berval** value = values; value != nullptr && *value != nullptr; ++value)
    entry.values.emplace_back((*value)->bv_val, (*value)->bv_len);
  ldap_value_free_len(values);
  return entry;
}

/// Active Directory sends only the first values of a long attribute, under a name with a range.
bool has_partial_values(LDAP* handle, LDAPMessage* message) {
  bool partial = false;
  BerElement* position = nullptr;
  for (char* name = ldap_first_attribute(handle, message, &position); name != nullptr;
       name = ldap_next_attribute(handle, message, position)) {
    partial = partial || std::string_view(name).find(";range=") != std::string_view::npos;
    ldap_memfree(name);
  }
  ber_free(position, 0);
  return partial;
}

/// The library takes names as C strings, which would end early.
bool has_nul(const std::string& name) { return name.find('\0') != std::string::npos; }

}  // namespace

Result<TlsContext> make_tls_context(const config::ClientTls& tls) {
  return net::make_listed_context(
      {.setting_prefix = "auth_ldap.ssl_options.",
       .ca_file = tls.ca_file,
       .cert_file = tls.cert_file,
       .key_file = tls.key_file,
       .key_password = tls.key_password,
       .verify_peer = tls.verify_peer,
       .depth = tls.depth,
       .versions = {std::string(tls.allow_tls12 ? "tlsv1.2" : "tlsv1.3"),
                    std::string(tls.allow_tls13 ? "tlsv1.3" : "tlsv1.2")},
       .ciphers = tls.ciphers,
       .only_named_ciphers = false});
}

ServerConnection::ServerConnection(const config::LdapSettings& settings, int cancel_fd)
    : settings_(settings), transport_(std::make_unique<Transport>(cancel_fd)) {}

ServerConnection::~ServerConnection() {
  begin_operation(0);
  if (handle_ != nullptr) ldap_unbind_ext(handle_, nullptr, nullptr);
}

void ServerConnection::begin_operation(std::optional<std::int64_t> limit_ms) {
  transport_->socket.set_time_limit(limit_ms);
  transport_->received = 0;
}

Error ServerConnection::failure(std::string_view operation, int code) const {
  if (transport_->fault) return *transport_->fault;
  if (code == LDAP_SERVER_DOWN || code == LDAP_DECODING_ERROR)
    return make_error(Errc::unavailable, "the answer is not valid LDAP, or is too large");
  // The server's own message is left out, because it may repeat what it was sent.
  const bool unusable = code < 0 || code == LDAP_BUSY || code == LDAP_UNAVAILABLE;
  return make_error(unusable ? Errc::unavailable : Errc::io,
                    fmt::format("{} failed: {}", operation, ldap_err2string(code)));
}

Result<void> ServerConnection::open(const std::string& host, const TlsContext& tls,
                                    std::optional<std::int64_t> limit_ms) {
  using Encryption = config::LdapSettings::Encryption;
  net::BlockingSocket& socket = transport_->socket;
  if (auto connected = socket.connect(host, settings_.port, limit_ms); !connected) return connected;
  {
    static std::mutex initialization;  // The library sets up its global state in the first call.
    const std::lock_guard lock(initialization);
    if (ldap_init_fd(socket.fd(), LDAP_PROTO_EXT, nullptr, &handle_) != LDAP_SUCCESS ||
        !set_up_handle(handle_, *transport_))
      return make_error(Errc::unavailable, "the LDAP library could not be set up");
  }
  if (settings_.encryption == Encryption::none) return {};
  begin_operation(limit_ms);
  if (settings_.encryption == Encryption::start_tls) {
    const int code = ldap_extended_operation_s(handle_, LDAP_EXOP_START_TLS, nullptr, nullptr,
                                               nullptr, nullptr, nullptr);
    if (code != LDAP_SUCCESS) return failure("StartTLS", code);
  }
  return socket.start_tls(
      tls->open(settings_.tls.server_name.empty() ? host : settings_.tls.server_name));
}

Result<void> ServerConnection::bind(const Account& account) {
  if (has_nul(account.dn)) return make_error(Errc::unauthenticated, "the name is not valid");
  begin_operation(settings_.timeout_ms);
  std::string password = account.password;
  berval credentials{password.size(), password.data()};
  const int code = ldap_sasl_bind_s(handle_, account.dn.c_str(), LDAP_SASL_SIMPLE, &credentials,
                                    nullptr, nullptr, nullptr);
  switch (code) {
    case LDAP_SUCCESS: return {};
    case LDAP_INVALID_CREDENTIALS:
    case LDAP_INVALID_DN_SYNTAX:
    case LDAP_NO_SUCH_OBJECT:
    case LDAP_INAPPROPRIATE_AUTH:
    // Some servers refuse a locked or disabled account with these.
    case LDAP_CONSTRAINT_VIOLATION:
    case LDAP_UNWILLING_TO_PERFORM:
    case LDAP_INSUFFICIENT_ACCESS:
      return make_error(Errc::unauthenticated,
                        fmt::format("the LDAP server answered: {}", ldap_err2string(code)));
    default: return failure("a bind", code);
  }
}

Result<std::vector<Entry>> ServerConnection::search(const Search& search) {
  if (has_nul(search.base)) return make_error(Errc::not_found, "the name is not valid");
  begin_operation(settings_.timeout_ms);
  std::string wanted = search.wanted.empty() ? LDAP_NO_ATTRS : search.wanted;
  char* attributes[] = {wanted.data(), nullptr};
  LDAPMessage* answer = nullptr;
  const int code =
      ldap_search_ext_s(handle_, search.base.c_str(), scope_of(search), filter_of(search).c_str(),
                        attributes, 0, nullptr, nullptr, nullptr, LDAP_NO_LIMIT, &answer);
  const std::unique_ptr<LDAPMessage, int (*)(LDAPMessage*)> owner(answer, ldap_msgfree);
  if (code == LDAP_NO_SUCH_OBJECT || code == LDAP_INVALID_DN_SYNTAX || code == LDAP_REFERRAL ||
      code == LDAP_INSUFFICIENT_ACCESS)
    return make_error(Errc::not_found, ldap_err2string(code));
  if (code == LDAP_SIZELIMIT_EXCEEDED || code == LDAP_ADMINLIMIT_EXCEEDED)
    return make_error(Errc::exhausted, fmt::format("a search failed: {}", ldap_err2string(code)));
  if (code != LDAP_SUCCESS) return failure("a search", code);
  std::vector<Entry> entries;
  for (LDAPMessage* message = ldap_first_entry(handle_, answer); message != nullptr;
       message = ldap_next_entry(handle_, message)) {
    auto entry = entry_of(handle_, message, search.wanted);
    if (!entry) return failure("a search", LDAP_DECODING_ERROR);
    if (!search.wanted.empty() && entry->values.empty() && has_partial_values(handle_, message))
      return make_error(Errc::exhausted, "the server sends only a part of an attribute's values");
    entries.push_back(std::move(*entry));
  }
  return entries;
}

}  // namespace warren::logins::ldap

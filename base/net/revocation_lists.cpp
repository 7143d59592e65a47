#include "base/net/revocation_lists.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509_vfy.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>

#include "base/regular_file.h"

namespace warren::net {

namespace {

constexpr std::size_t kListFileBytesMax = 32 << 20;

struct FreeX509 {
  void operator()(BIO* in) const { BIO_free(in); }
  void operator()(X509_CRL* list) const { X509_CRL_free(list); }
  void operator()(X509_STORE_CTX* context) const { X509_STORE_CTX_free(context); }
  void operator()(STACK_OF(X509) * chain) const { sk_X509_pop_free(chain, X509_free); }
};
template <class T>
using OwnedX509 = std::unique_ptr<T, FreeX509>;

OwnedX509<BIO> reader_of(std::string_view bytes) {
  return OwnedX509<BIO>(BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())));
}

/// Without this callback, OpenSSL would ask on the terminal for the pass phrase of a PEM block.
int no_pass_phrase(char*, int, int, void*) { return 0; }

Error unusable_list(const std::string& path, const std::string& why) {
  ERR_clear_error();
  return make_error(Errc::invalid_argument,
                    "the revocation lists in '" + path + "' cannot be used: " + why);
}

/// `openssl rehash` gives lists the endings .r0, .r1 and so on.
bool is_named_as_list(const std::filesystem::path& file) {
  const std::string ending = file.extension();
  const bool is_numbered = ending.size() > 2 && ending.starts_with(".r") &&
                           ending.find_first_not_of("0123456789", 2) == std::string::npos;
  return !file.filename().string().starts_with('.') &&
         (is_numbered || ending == ".crl" || ending == ".der" || ending == ".pem");
}

/// Returns the path itself if it is no folder.
Result<std::vector<std::string>> list_files_at(const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code error;
  if (!fs::is_directory(path, error)) return std::vector{path};
  std::vector<std::string> files;
  for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error))
    if (is_named_as_list(at->path())) files.push_back(at->path());
  if (error) return unusable_list(path, error.message());
  std::ranges::sort(files);
  return files;
}

/// A folder may also hold the certificates of the authorities, which are passed over.
Result<void> load_list_file(X509_STORE* store, const std::string& file, bool is_in_folder) {
  const auto bytes = read_regular_file(file, kListFileBytesMax);
  if (!bytes) return unusable_list(file, bytes.error().text);
  constexpr std::string_view kPemStart = "-----BEGIN X509 CRL";
  const OwnedX509<BIO> in = reader_of(*bytes);
  std::size_t at = bytes->find(kPemStart);
  const bool is_pem = at != std::string::npos;
  if (!is_pem && is_in_folder && bytes->find("-----BEGIN CERTIFICATE") != std::string::npos)
    return {};
  do {
    const OwnedX509<X509_CRL> list(
        is_pem ? PEM_read_bio_X509_CRL(in.get(), nullptr, no_pass_phrase, nullptr)
               : d2i_X509_CRL_bio(in.get(), nullptr));
    if (!list || X509_STORE_add_crl(store, list.get()) != 1)
      return unusable_list(file, "the file holds no complete list in PEM or DER form");
    // OpenSSL would otherwise sort the entries during the first handshake.
    sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(list.get()));
  } while (is_pem && (at = bytes->find(kPemStart, at + 1)) != std::string::npos);
  return {};
}

std::string change_stamp_of(const std::string& file) {
  struct stat facts {};
  if (::stat(file.c_str(), &facts) != 0) return "missing";
  return std::to_string(facts.st_ctim.tv_sec) + "." + std::to_string(facts.st_ctim.tv_nsec) + " " +
         std::to_string(facts.st_size) + " " + std::to_string(facts.st_ino);
}

int tolerate_unknown_status(int is_valid, X509_STORE_CTX* context) {
  constexpr std::array kUnknownStatus{X509_V_ERR_UNABLE_TO_GET_CRL,
                                      X509_V_ERR_UNABLE_TO_GET_CRL_ISSUER,
                                      X509_V_ERR_CRL_HAS_EXPIRED,
                                      X509_V_ERR_CRL_NOT_YET_VALID,
                                      X509_V_ERR_CRL_SIGNATURE_FAILURE,
                                      X509_V_ERR_CRL_PATH_VALIDATION_ERROR,
                                      X509_V_ERR_DIFFERENT_CRL_SCOPE,
                                      X509_V_ERR_KEYUSAGE_NO_CRL_SIGN,
                                      X509_V_ERR_UNHANDLED_CRITICAL_CRL_EXTENSION};
  if (is_valid != 0 || std::ranges::count(kUnknownStatus, X509_STORE_CTX_get_error(context)) == 0)
    return is_valid;
  X509_STORE_CTX_set_error(context, X509_V_OK);
  return 1;
}

}  // namespace

Result<void> load_revocation_lists(x509_store_st* store, const RevocationOptions& options) {
  if (options.check == RevocationCheck::none) return {};
  for (const std::string& path : options.paths) {
    const auto files = list_files_at(path);
    if (!files && options.skips_unusable) continue;
    if (!files) return files.error();
    for (const std::string& file : *files)
      if (auto done = load_list_file(store, file, file != path); !done && !options.skips_unusable)
        return done;
  }
  // Without the extended support, a newer delta list would take the place of its base.
  X509_STORE_set_flags(
      store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_EXTENDED_CRL_SUPPORT | X509_V_FLAG_USE_DELTAS);
  if (options.check != RevocationCheck::peer)
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK_ALL);
  if (options.check == RevocationCheck::best_effort)
    X509_STORE_set_verify_cb(store, tolerate_unknown_status);
  return {};
}

std::string revocation_times(const RevocationOptions& options) {
  std::string times;
  if (options.check == RevocationCheck::none) return times;
  for (const std::string& path : options.paths)
    if (const auto files = list_files_at(path))
      for (const std::string& file : *files) times += file + " " + change_stamp_of(file) + "\n";
  return times;
}

bool is_revoked(x509_store_st* store, std::string_view pem_chain) {
  const OwnedX509<BIO> in = reader_of(pem_chain);
  const OwnedX509<STACK_OF(X509)> chain(sk_X509_new_null());
  while (X509* one = PEM_read_bio_X509(in.get(), nullptr, no_pass_phrase, nullptr))
    sk_X509_push(chain.get(), one);
  const auto is_revoked_with = [&](unsigned long flags) {
    const OwnedX509<X509_STORE_CTX> context(X509_STORE_CTX_new());
    if (X509_STORE_CTX_init(context.get(), store, sk_X509_value(chain.get(), 0), chain.get()) != 1)
      return false;
    X509_STORE_CTX_set_flags(context.get(), flags);
    return X509_verify_cert(context.get()) != 1 &&
           X509_STORE_CTX_get_error(context.get()) == X509_V_ERR_CERT_REVOKED;
  };
  // A partial chain ends at the first trusted authority, so the list of its root would not count.
  const bool is_found = sk_X509_num(chain.get()) > 0 &&
                        (is_revoked_with(0) || is_revoked_with(X509_V_FLAG_PARTIAL_CHAIN));
  ERR_clear_error();
  return is_found;
}

}  // namespace warren::net

#include "node/config/formats/encrypted.h"

#include <fmt/core.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <algorithm>
#include <charconv>
#include <cstring>
#include <memory>
#include <optional>

#include "base/encoding.h"

namespace warren::config {

namespace {

constexpr std::size_t kSaltBytes = 16, kVectorBytes = 16;
constexpr std::size_t kSealedTextMax = 1U << 20;
constexpr int kIterationsMax = 10'000'000;

// ---- Erlang's external term format --------------------------------------------------------------

void put(std::string& out, std::uint64_t value, int bytes) {
  while (bytes-- > 0) out += static_cast<char>(value >> (8 * bytes));
}

/// False when the format has no room for it.
bool encode(const Term& term, std::string& out) {
  const auto text = [&](char tag, int length_bytes) {
    out += tag;
    put(out, term.text.size(), length_bytes);
    out += term.text;
    return term.text.size() >> (8 * length_bytes) == 0;
  };
  switch (term.kind) {
    case Term::Kind::atom: return text('d', 2);
    case Term::Kind::binary: return text('m', 4);
    case Term::Kind::string:
      if (!term.text.empty()) return text('k', 2);
      out += 'j';
      return true;
    case Term::Kind::integer: {
      std::int64_t value = 0;
      const char* end = term.text.data() + term.text.size();
      if (const auto read = std::from_chars(term.text.data(), end, value); read.ec != std::errc{} || read.ptr != end) return false;
      if (value == static_cast<std::int32_t>(value)) {
        out += 'b';
        put(out, static_cast<std::uint32_t>(value), 4);
        return true;
      }
      out += {'n', 8, static_cast<char>(value < 0)};  // the lowest byte comes first
      const std::uint64_t size = value < 0 ? 0 - static_cast<std::uint64_t>(value) : static_cast<std::uint64_t>(value);
      for (int i = 0; i < 8; ++i) out += static_cast<char>(size >> (8 * i));
      return true;
    }
    case Term::Kind::decimal: {
      const double value = std::strtod(term.text.c_str(), nullptr);
      std::uint64_t bits = 0;
      std::memcpy(&bits, &value, sizeof bits);
      out += 'F';
      put(out, bits, 8);
      return true;
    }
    case Term::Kind::opaque: return false;
    case Term::Kind::map:
      out += 't';
      put(out, term.items.size(), 4);
      for (const Term& pair : term.items)
        if (!encode(pair.items[0], out) || !encode(pair.items[1], out)) return false;
      return true;
    case Term::Kind::tuple:
    case Term::Kind::list:
      if (!term.is_list() && term.items.size() > 255) return false;
      if (!term.items.empty() || !term.is_list()) {
        out += term.is_list() ? 'l' : 'h';
        put(out, term.items.size(), term.is_list() ? 4 : 1);
      }
      for (const Term& item : term.items)
        if (!encode(item, out)) return false;
      if (term.is_list()) out += 'j';
      return true;
  }
  return false;
}

/// Reads a term; what it takes is gone from `left`.
class Decoder {
 public:
  explicit Decoder(std::string_view bytes) : left_(bytes) {}
  bool at_end() const { return left_.empty(); }

  std::optional<Term> term(int depth = 0) {
    if (left_.empty() || depth > kTermDepthMax) return std::nullopt;
    const char tag = left_[0];
    left_.remove_prefix(1);
    switch (tag) {
      case 'd': case 'v': return text(Term::Kind::atom, 2);
      case 's': case 'w': return text(Term::Kind::atom, 1);
      case 'm': return text(Term::Kind::binary, 4);
      case 'k': return text(Term::Kind::string, 2);
      case 'a': return number(std::to_string(take(1)));
      case 'b': return number(std::to_string(static_cast<std::int32_t>(take(4))));
      case 'n': {
        const std::uint64_t bytes = take(1), negative = take(1);
        std::uint64_t size = 0;
        for (std::uint64_t i = 0; i < std::min<std::uint64_t>(bytes, 8); ++i) size |= take(1) << (8 * i);
        return bytes > 8 ? std::nullopt : number((negative != 0 ? "-" : "") + std::to_string(size));
      }
      case 'F': {
        const std::uint64_t bits = take(8);
        double value = 0;
        std::memcpy(&value, &bits, sizeof value);
        auto out = number(fmt::format("{}", value));
        if (out) out->kind = Term::Kind::decimal;
        return out;
      }
      case 'j': return list(0, Term::Kind::list, depth);
      case 'h': return list(take(1), Term::Kind::tuple, depth);
      case 't': {
        Term out;
        out.kind = Term::Kind::map;
        for (std::uint64_t size = take(4); size > 0; --size) {
          auto pair = list(2, Term::Kind::tuple, depth);
          if (!pair) return std::nullopt;
          out.items.push_back(std::move(*pair));
        }
        return short_ ? std::nullopt : std::optional<Term>(std::move(out));
      }
      case 'l': {
        auto out = list(take(4), Term::Kind::list, depth);
        if (take(1) != 'j') return std::nullopt;  // a list that ends in something else
        return out;
      }
      default: return std::nullopt;
    }
  }

 private:
  std::uint64_t take(std::size_t bytes) {
    std::uint64_t out = 0;
    if (left_.size() < bytes) short_ = true;
    for (std::size_t i = 0; i < std::min(bytes, left_.size()); ++i)
      out = (out << 8) | static_cast<std::uint8_t>(left_[i]);
    left_.remove_prefix(std::min(bytes, left_.size()));
    return out;
  }
  std::optional<Term> text(Term::Kind kind, std::size_t length_bytes) {
    const std::uint64_t length = take(length_bytes);
    if (short_ || length > left_.size()) return std::nullopt;
    Term out;
    out.kind = kind;
    out.text = left_.substr(0, length);
    left_.remove_prefix(length);
    return out;
  }
  std::optional<Term> number(std::string text) const {
    Term out;
    out.kind = Term::Kind::integer;
    out.text = std::move(text);
    return short_ ? std::nullopt : std::optional<Term>(std::move(out));
  }
  std::optional<Term> list(std::uint64_t size, Term::Kind kind, int depth) {
    Term out;
    out.kind = kind;
    for (; size > 0; --size) {
      auto item = term(depth + 1);
      if (!item) return std::nullopt;
      out.items.push_back(std::move(*item));
    }
    return short_ ? std::nullopt : std::optional<Term>(std::move(out));
  }

  std::string_view left_;
  bool short_{false};
};

// ---- the cipher ---------------------------------------------------------------------------------

std::string openssl_name(std::string name) {
  if (name == "sha") return "SHA1";
  std::replace(name.begin(), name.end(), '_', '-');
  return name;
}

struct Key {
  const EVP_CIPHER* cipher;
  std::string bytes;
};

Result<Key> key_of(const Encryption& how, std::string_view salt) {
  const auto known = [](const std::vector<std::string>& list, const std::string& name) {
    return std::find(list.begin(), list.end(), name) != list.end();
  };
  if (!known(encryption_ciphers(), how.cipher)) return make_error(Errc::unsupported, "The requested cipher is not supported.");
  if (!known(encryption_hashes(), how.hash)) return make_error(Errc::unsupported, "The requested hash is not supported");
  if (how.iterations < 1 || how.iterations > kIterationsMax)
    return make_error(Errc::invalid_argument, fmt::format("The requested number of iterations is incorrect: 1 to {}", kIterationsMax));
  const EVP_CIPHER* cipher = EVP_get_cipherbyname(openssl_name(how.cipher).c_str());
  const EVP_MD* hash = EVP_get_digestbyname(openssl_name(how.hash).c_str());
  if (cipher == nullptr || hash == nullptr) return make_error(Errc::unsupported, "this host's OpenSSL lacks the cipher or hash");
  Key key{cipher, std::string(static_cast<std::size_t>(EVP_CIPHER_get_key_length(cipher)), '\0')};
  if (PKCS5_PBKDF2_HMAC(how.passphrase.data(), static_cast<int>(how.passphrase.size()),
                        reinterpret_cast<const unsigned char*>(salt.data()), static_cast<int>(salt.size()), how.iterations,
                        hash, static_cast<int>(key.bytes.size()), reinterpret_cast<unsigned char*>(key.bytes.data())) != 1)
    return make_error(Errc::internal, "the key could not be derived");
  return key;
}

/// Nothing when the padding is wrong.
std::optional<std::string> apply(const Key& key, std::string_view vector, std::string_view in, bool encrypts) {
  const auto bytes = [](std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); };
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> context(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  std::string out(in.size() + 32, '\0');
  auto* to = reinterpret_cast<unsigned char*>(out.data());
  int first = 0, last = 0;
  if (!context || EVP_CipherInit_ex(context.get(), key.cipher, nullptr, bytes(key.bytes), bytes(vector), encrypts ? 1 : 0) != 1 ||
      EVP_CipherUpdate(context.get(), to, &first, bytes(in), static_cast<int>(in.size())) != 1 ||
      EVP_CipherFinal_ex(context.get(), to + first, &last) != 1)
    return std::nullopt;
  out.resize(static_cast<std::size_t>(first + last));
  return out;
}

}  // namespace

const std::vector<std::string>& encryption_ciphers() {
  static const std::vector<std::string> all{"aes_128_cbc", "aes_192_cbc", "aes_256_cbc"};
  return all;
}

const std::vector<std::string>& encryption_hashes() {
  static const std::vector<std::string> all{"sha512", "sha384", "sha256", "sha224", "sha", "md5"};
  return all;
}

Result<std::string> encrypt_term(const Term& term, const Encryption& how) {
  std::string sealed(kSaltBytes + kVectorBytes, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(sealed.data()), static_cast<int>(sealed.size())) != 1)
    return make_error(Errc::internal, "there are no random numbers");
  auto key = key_of(how, std::string_view(sealed).substr(0, kSaltBytes));
  if (!key) return key.error();
  std::string plain("\x83");
  if (!encode(term, plain)) return make_error(Errc::invalid_argument, "The value is too large.");
  const auto body = apply(*key, std::string_view(sealed).substr(kSaltBytes), plain, true);
  if (!body) return make_error(Errc::internal, "Error during cipher operation");
  sealed += *body;
  return to_base64(sealed);
}

Result<Term> decrypt_term(std::string_view base64, const Encryption& how) {
  const auto failed = [] {
    return make_error(Errc::corruption, "Failed to decrypt the value. Things to check: is the passphrase correct? Are the cipher "
                                        "and hash algorithms the same as those used for encryption?");
  };
  const auto sealed = base64.size() > kSealedTextMax ? std::nullopt : from_base64(base64);
  if (!sealed || sealed->size() <= kSaltBytes + kVectorBytes) return failed();
  const std::string_view all(*sealed);
  auto key = key_of(how, all.substr(0, kSaltBytes));
  if (!key) return key.error();
  const auto plain = apply(*key, all.substr(kSaltBytes, kVectorBytes), all.substr(kSaltBytes + kVectorBytes), false);
  if (!plain || !plain->starts_with('\x83')) return failed();
  Decoder decoder(std::string_view(*plain).substr(1));
  auto term = decoder.term();
  if (!term || !decoder.at_end()) return failed();
  return std::move(*term);
}

}  // namespace warren::config

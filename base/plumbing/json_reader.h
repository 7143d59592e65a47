#pragma once
// Reads the members of parsed JSON by their type. Pure.
// References and views that these functions return point into the JSON, which must outlive them.

#include <boost/json/value.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace warren {

/// Refers to the object whose member is read. Any other value, and a null pointer, has no members.
struct JsonRef {
  JsonRef(const boost::json::object& from) : object(&from) {}
  JsonRef(const boost::json::object* from) : object(from) {}
  JsonRef(const boost::json::value& from) : object(from.if_object()) {}
  JsonRef(const boost::json::value* from) : object(from == nullptr ? nullptr : from->if_object()) {}

  const boost::json::object* object;
};

/// Returns a null pointer for a missing member.
const boost::json::value* member_in(JsonRef from, std::string_view key);
/// Returns JSON's null for a missing member.
const boost::json::value& value_in(JsonRef from, std::string_view key);

// A member that is missing or has another type reads as `otherwise`, or as empty.
std::string text_in(JsonRef from, std::string_view key, std::string_view otherwise = {});
std::string_view text_view_in(JsonRef from, std::string_view key, std::string_view otherwise = {});
bool flag_in(JsonRef from, std::string_view key, bool otherwise = false);
/// A fraction is dropped, and a number beyond the type reads as the nearest one.
std::int64_t integer_in(JsonRef from, std::string_view key, std::int64_t otherwise = 0);
/// A negative number or a fraction counts as another type, and a huge one reads as the largest.
std::uint64_t number_in(JsonRef from, std::string_view key, std::uint64_t otherwise = 0);
const boost::json::array& array_in(JsonRef from, std::string_view key);
const boost::json::object& object_in(JsonRef from, std::string_view key);
/// The strings of an array. Its other items are omitted.
std::vector<std::string> texts_in(JsonRef from, std::string_view key);

// The same conversions, for a value that is not a member.
std::uint64_t natural_of(const boost::json::value& value, std::uint64_t otherwise = 0);
const boost::json::object& object_of(const boost::json::value& value);

/// Reads a document whose members are required. As with ByteReader, a failed read gives an empty
/// value, and the caller checks ok() once at the end. The readers of one document share its fault.
class JsonReader {
 public:
  explicit JsonReader(const boost::json::value& document) : value_(&document) {}
  explicit JsonReader(const boost::json::value&&) = delete;

  /// The member may be missing, but this value must be an object.
  JsonReader operator[](std::string_view key) const;
  bool exists() const { return value_ != nullptr; }
  /// Lets the functions above read the members that are optional.
  operator JsonRef() const { return value_; }

  std::string text() const;
  /// Neither of them accepts a fraction, or a number beyond its type.
  std::int64_t integer() const;
  std::uint64_t number() const;
  std::vector<JsonReader> items(std::size_t most = SIZE_MAX) const;

  /// Records that this value is not what is `expected`, such as "a node name".
  void reject(std::string_view expected) const;
  bool ok() const { return fault_->empty(); }
  /// The first fault with its path, such as "'members[2].name' is not a string".
  const std::string& fault() const { return *fault_; }

 private:
  JsonReader(const boost::json::value* value, std::string path, std::shared_ptr<std::string> fault)
      : value_(value), path_(std::move(path)), fault_(std::move(fault)) {}
  template <class Number>
  Number exact_number(std::string_view expected) const;

  const boost::json::value* value_;
  std::string path_;
  std::shared_ptr<std::string> fault_{std::make_shared<std::string>()};
};

}  // namespace warren

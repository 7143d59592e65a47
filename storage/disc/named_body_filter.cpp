#include "storage/disc/named_body_filter.h"

#include <optional>
#include <string>
#include <utility>

#include "storage/disc/bodies/named_body_rows.h"

namespace warren::storage {
namespace {

class NamedBodyFilter final : public rocksdb::CompactionFilter {
 public:
  NamedBodyFilter(const FloorTable& floors, const BodyUsers& users)
      : floors_(floors), users_(users) {}

  bool Filter(int /*level*/, const rocksdb::Slice& key, const rocksdb::Slice& value,
              std::string* /*new_value*/, bool* /*changed*/) const override {
    if (!floors_.is_loaded()) return false;
    if (const auto user = decode_body_user_key(key.ToStringView())) return !is_live(*user);
    if (!is_body_name_key(key.ToStringView())) return false;
    const auto place = decode_body_place(value.ToStringView());
    if (!place) return false;
    const auto user =
        users_.first_recorded_user(place->body, [this](BodyUser one) { return is_live(one); });
    return user && !*user;
  }
  const char* Name() const override { return "warren.named_body_filter"; }

 private:
  bool is_live(BodyUser user) const {
    if (!snapshot_) snapshot_ = floors_.snapshot();
    return users_.is_live(user, *snapshot_);
  }

  const FloorTable& floors_;
  const BodyUsers& users_;
  mutable std::optional<FloorSnapshot> snapshot_;  // most tables have no such rows
};

class NamedBodyFilters final : public rocksdb::CompactionFilterFactory {
 public:
  NamedBodyFilters(std::shared_ptr<const FloorTable> floors, std::shared_ptr<const BodyUsers> users)
      : floors_(std::move(floors)), users_(std::move(users)) {}

  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& /*context*/) override {
    return std::make_unique<NamedBodyFilter>(*floors_, *users_);
  }
  const char* Name() const override { return "warren.named_body_filters"; }

 private:
  std::shared_ptr<const FloorTable> floors_;
  std::shared_ptr<const BodyUsers> users_;
};

}  // namespace

std::shared_ptr<rocksdb::CompactionFilterFactory> make_named_body_filters(
    std::shared_ptr<const FloorTable> floors, std::shared_ptr<const BodyUsers> users) {
  return std::make_shared<NamedBodyFilters>(std::move(floors), std::move(users));
}

}  // namespace warren::storage

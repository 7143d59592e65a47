#pragma once
// A wrapper for a container member that stays empty in most objects.

#include <cstddef>
#include <initializer_list>
#include <memory>
#include <type_traits>
#include <utility>

namespace warren {

/// Behaves like the container `C`, but occupies only one pointer until the first insertion. The
/// container then stays allocated until clear() or rest(), so repeated filling and emptying does
/// not allocate it again.
template <class C>
class LazyContainer {
 public:
  using value_type = typename C::value_type;
  using iterator = typename C::iterator;
  using const_iterator = typename C::const_iterator;

  LazyContainer() = default;
  LazyContainer(C from) : own_(from.empty() ? nullptr : std::make_unique<C>(std::move(from))) {}
  LazyContainer(std::initializer_list<value_type> from) : LazyContainer(C(from)) {}
  LazyContainer(const LazyContainer& other)
      : own_(other.empty() ? nullptr : std::make_unique<C>(*other.own_)) {}
  LazyContainer(LazyContainer&&) noexcept = default;
  LazyContainer& operator=(const LazyContainer& other) {
    if (this != &other) *this = LazyContainer(other);
    return *this;
  }
  LazyContainer& operator=(LazyContainer&&) noexcept = default;
  ~LazyContainer() = default;

  const C& operator*() const { return own_ ? *own_ : none(); }
  operator const C&() const { return **this; }
  /// Returns the container for modification, and allocates it if necessary.
  C& own() {
    if (!own_) own_ = std::make_unique<C>();
    return *own_;
  }
  /// Frees the container if it is empty.
  void rest() {
    if (own_ && own_->empty()) own_.reset();
  }

  bool empty() const { return !own_ || own_->empty(); }
  std::size_t size() const { return own_ ? own_->size() : 0; }
  const_iterator begin() const { return (**this).begin(); }
  const_iterator end() const { return (**this).end(); }
  iterator begin() { return seen().begin(); }
  iterator end() { return seen().end(); }
  template <class K>
  const_iterator find(const K& key) const {
    return (**this).find(key);
  }
  template <class K>
  iterator find(const K& key) {
    return seen().find(key);
  }
  template <class K>
  const_iterator lower_bound(const K& key) const {
    return (**this).lower_bound(key);
  }
  template <class K>
  iterator lower_bound(const K& key) {
    return seen().lower_bound(key);
  }
  template <class K>
  decltype(auto) at(const K& key) {
    return own().at(key);
  }
  template <class K>
  decltype(auto) at(const K& key) const {
    return (**this).at(key);
  }
  template <class K>
  bool contains(const K& key) const {
    return own_ && own_->contains(key);
  }
  template <class K>
  decltype(auto) operator[](const K& key) {
    return own()[key];
  }
  /// The next six methods require a container that is not empty.
  decltype(auto) front() { return own_->front(); }
  decltype(auto) front() const { return std::as_const(*own_).front(); }
  decltype(auto) back() { return own_->back(); }
  decltype(auto) back() const { return std::as_const(*own_).back(); }
  void pop_front() { own_->pop_front(); }
  void pop_back() { own_->pop_back(); }

  template <class... Args>
  decltype(auto) emplace(Args&&... args) {
    return own().emplace(std::forward<Args>(args)...);
  }
  template <class... Args>
  decltype(auto) emplace_back(Args&&... args) {
    return own().emplace_back(std::forward<Args>(args)...);
  }
  template <class K, class V>
  decltype(auto) insert_or_assign(K&& key, V&& value) {
    return own().insert_or_assign(std::forward<K>(key), std::forward<V>(value));
  }
  template <class... Args>
  decltype(auto) insert(Args&&... args) {
    return own().insert(std::forward<Args>(args)...);
  }
  void push_back(value_type value) { own().push_back(std::move(value)); }
  /// Erases by key, iterator or range.
  template <class... At>
  auto erase(const At&... at) -> decltype(std::declval<C&>().erase(at...)) {
    if (own_) return own_->erase(at...);
    if constexpr (std::is_integral_v<decltype(std::declval<C&>().erase(at...))>)
      return 0;
    else
      return none().end();
  }
  template <class Which>
  std::size_t erase_if(const Which& which) {
    using std::erase_if;  // argument-dependent lookup finds the container's overload
    return own_ ? erase_if(*own_, which) : 0;
  }
  void clear() { own_.reset(); }

  bool operator==(const LazyContainer& other) const { return **this == *other; }

 private:
  /// The shared empty container. It never changes: it has nothing to erase, and every insertion
  /// goes through own().
  static C& none() {
    static C empty;
    return empty;
  }
  C& seen() { return own_ ? *own_ : none(); }

  std::unique_ptr<C> own_;
};

}  // namespace warren

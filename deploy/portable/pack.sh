# shellcheck shell=bash
# The portable archive and the RPM. Sourced by deploy/package, which has installed the programs below $stage.
# shellcheck disable=SC2154  # top, work, stage, version, epoch and output_dir are set there.

# Puts the libraries beside the programs, and a link to a launcher in the place of each program.
bundle_libraries() {
  local home=$stage/usr/lib/warren launchers=$stage/usr/libexec/warren name needed python_code
  mkdir -p "$home"/{programs,libraries,names} "$launchers"
  mv "$home"/{warren,warren-ctl} "$home/programs"
  /usr/bin/python3 -I -S -B "$top/deploy/portable/copy_python.py" "$stage/usr/sbin/rabbitmqadmin" "$home/python" \
    > "$work/python_code"
  mapfile -t python_code < "$work/python_code"
  mapfile -t needed < <(ldd "$home"/programs/* "${python_code[@]}" | awk '$2 == "=>" { print $3 }' | sort -u)
  install -m 644 "${needed[@]}" "$home/libraries"
  install /lib64/ld-linux-x86-64.so.2 "$home/ld.so"
  cc -static -Os -s -Wall -Wextra -o "$launchers/warren" "$top/deploy/portable/launcher.c"
  cp "$launchers/warren" "$launchers/warren-ctl"
  cc -static -Os -s -Wall -Wextra -DPYTHON_SCRIPT -o "$launchers/rabbitmqadmin" "$top/deploy/portable/launcher.c"
  mv "$stage/usr/sbin/rabbitmqadmin" "$home/programs"
  ln -s ../lib/warren/rabbitmqadmin "$stage/usr/sbin"
  mv "$home/scheduled-backup" "$launchers"
  ln -sr "$launchers"/* "$home"
  for name in "$stage"/usr/sbin/*; do
    [ ! -L "$name" ] || ln -s ../ld.so "$home/names/${name##*/}"
  done
  add_licences "${needed[@]}" "${python_code[@]}"
}

# add_licences LIBRARY...: copies the licence of each library, and lists the source packages.
add_licences() {
  local folder=$stage/usr/share/doc/warren/licences owners packages package
  mkdir "$folder"
  # dpkg knows each library either below /lib or below /usr/lib, and fails for the other path.
  owners=$(realpath "$@" | sed 'p; s|^/usr||' | sort -u | xargs dpkg-query --search 2> /dev/null | grep -v '^diversion' || true)
  [ "$(wc -l <<< "$owners")" -ge $# ] || fail "a library is not from a Debian package, so its licence is unknown"
  packages=$(cut -d: -f1 <<< "$owners" | sort -u)
  echo "The libraries are unchanged files of Debian $(cat /etc/debian_version). These commands fetch their sources:" \
    > "$folder/SOURCES"
  for package in $packages; do
    cp "/usr/share/doc/$package/copyright" "$folder/$package"
    dpkg-query -W -f='apt-get source ${source:Package}=${source:Version}\n' "$package"
  done | sort -u >> "$folder/SOURCES"
  cp -rL /usr/share/common-licenses "$folder"
}

pack_archive() {
  local name=warren-$version-linux-x86_64
  tar --create --directory "$stage" --transform "s|^usr|$name|S" --sort=name --mtime="@$epoch" \
    --owner=0 --group=0 --numeric-owner usr | gzip -n > "$output_dir/$name.tar.gz"
  say "ready: $output_dir/$name.tar.gz; unpack it anywhere, and run $name/sbin/rabbitmq-server"
}

pack_rpm() {
  local package=$output_dir/warren-$version-1.x86_64.rpm
  mv "$stage/lib/systemd" "$stage/usr/lib"
  rmdir "$stage/lib"
  install -d "$stage"/{etc/rabbitmq,var/lib/rabbitmq/mnesia,var/log/rabbitmq}
  rpmbuild -bb --define "_topdir $work/rpm" --define "_dbpath $work/rpm/db" --define "warren_version $version" \
    --define "warren_tree $stage" "$top/deploy/portable/warren.spec" > "$work/rpm.log" 2>&1 ||
    fail "rpmbuild failed: $(tail "$work/rpm.log")"
  mv "$work"/rpm/RPMS/x86_64/*.rpm "$package"
  say "ready: $package; install it with: dnf install $package"
}

# The programs are already built and stripped. Every version of rpm reads a payload in gzip.
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name: warren
Version: %{warren_version}
Release: 1
Summary: Clustered message broker for the clients and operators of RabbitMQ
License: Apache-2.0, and the licences of the bundled libraries in /usr/share/doc/warren/licences
# The bundled libraries are private, so they neither need nor satisfy other packages.
AutoReqProv: no
Requires(pre): /usr/sbin/useradd
Requires(post): coreutils
Conflicts: rabbitmq-server

%description
Warren is a message broker that clients and operators of RabbitMQ use without
changing a line. A confirmed message is on disc on a majority of the nodes.

%install
mkdir -p "%{buildroot}"
cp -a "%{warren_tree}/." "%{buildroot}"

%pre
getent group rabbitmq > /dev/null || groupadd --system rabbitmq
getent passwd rabbitmq > /dev/null ||
  useradd --system --gid rabbitmq --home-dir /var/lib/rabbitmq --no-create-home --shell /sbin/nologin rabbitmq

%post
cookie=/var/lib/rabbitmq/.erlang.cookie
if [ ! -e $cookie ]; then
  (umask 377 && head -c 42 /dev/urandom | base64 -w 0 | tr '+/' 'AZ' > $cookie)
  chown rabbitmq:rabbitmq $cookie
fi
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi

%preun
if [ "$1" -eq 0 ] && [ -d /run/systemd/system ]; then
  systemctl disable --now warren-backup.timer rabbitmq-server.service || true
fi

%postun
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if [ "$1" -ge 1 ]; then systemctl try-restart rabbitmq-server.service || true; fi
fi

%files
%defattr(-,root,root)
%config(noreplace) /etc/default/rabbitmq-server
%config(noreplace) /etc/logrotate.d/rabbitmq-server
%dir %attr(755,rabbitmq,rabbitmq) /etc/rabbitmq
%dir %attr(755,rabbitmq,rabbitmq) /var/lib/rabbitmq
%dir %attr(750,rabbitmq,rabbitmq) /var/lib/rabbitmq/mnesia
%dir %attr(750,rabbitmq,rabbitmq) /var/log/rabbitmq
/usr/lib/systemd/system/*
/usr/lib/warren
/usr/libexec/warren
/usr/sbin/*
/usr/share/bash-completion/completions/*
/usr/share/doc/warren
/usr/share/fish/vendor_completions.d/*
/usr/share/man/man*/*
/usr/share/zsh/vendor-completions/*

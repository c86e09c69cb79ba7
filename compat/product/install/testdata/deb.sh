# A quick check of the package, and of commands that root runs on the service's files. Only overlay.sh may run this.
test "$PWD" = /run/test || exit 1
. ./broker.sh
PATH=/usr/bin:/usr/sbin:/bin:/sbin
config=/etc/gregor/server.properties
data=/var/lib/gregor
as_gregor="setpriv --reuid gregor --regid gregor --clear-groups"

none_of_root() { test -z "$(find "$@" -user root)"; }

dpkg --no-triggers --path-include '*' --install ./*.deb
test "$(stat -c '%U:%G %a' $config)" = "root:gregor 640"
if command -v systemd-analyze; then
	systemd-analyze verify --man=no /usr/lib/systemd/system/gregor.service
fi
perl -e 'do "/etc/needrestart/conf.d/gregor.conf"; ($name, $restart) = %{$nrconf{override_rc}};
	exit !($name && "gregor.service" =~ $name && !$restart)'

install -d -o gregor -g gregor backup
sed -i "s/127.0.0.1:9092/$ADDRESS/" $config
printf '%s\n' "gregor.remote.url=file://$PWD/backup" gregor.backup.scope=all >>$config

# Root keeps its rights, so it can write the address into its own directory.
start gregor serve --config $config --address-file address
produce
timeout 120 sh -c 'until gregor backup status -b "$ADDRESS"; do sleep 0.2; done'
stop
test -s address
none_of_root $data backup

rm -r $data
gregor backup restore --config $config --force --yes
gregor security init secure --data-dir $data
gregor security renew secure
gregor data log replay $data
none_of_root $data backup secure

# No broker has run with the settings that security init wrote, so the data still opens with the old ones.
chown root $data/gregor-meta.db
timeout 60 $as_gregor gregor serve --config $config 2>&1 |
	grep "gregor-meta.db belongs to user 0 .* runs as user $(id -u gregor)"
chown gregor $data/gregor-meta.db
start $as_gregor gregor serve --config $config
consume
setpriv --reuid nobody gregor config reload --pid "$broker" 2>&1 | grep 'may not reload'
stop

# A container may run as root on another user's volume, without the right to change its user.
install -d -o 1000 volume
start setpriv --bounding-set -setuid --inh-caps -setuid gregor serve --data-dir volume --listen "$ADDRESS"
produce
stop
start gregor serve --data-dir volume --listen "$ADDRESS"
consume
stop
test -z "$(find volume -mindepth 1 ! -user root)"

dpkg --no-triggers --purge gregor
test ! -e /usr/bin/gregor
test -d $data/greetings-0

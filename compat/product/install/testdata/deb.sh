# The life of the package, from installation to purge. Only overlay.sh may run this.
test "$PWD" = /run/test || exit 1
. ./broker.sh
PATH=/usr/bin:/usr/sbin:/bin:/sbin
unit=/usr/lib/systemd/system/gregor.service
config=/etc/gregor/server.properties
as_gregor="setpriv --reuid gregor --regid gregor --clear-groups"

install_package() { dpkg --no-triggers --path-include '*' --install ./*.deb; }
from_unit() { sed -n "s/^$1=//p" $unit; }
reload() { MAINPID=$broker $as_gregor sh -c "$(from_unit ExecReload)"; }

install_package
test "$(stat -c '%U:%G %a' $config)" = "root:gregor 640"
if command -v systemd-analyze; then
	systemd-analyze verify --man=no $unit
fi
sed -i "s/127.0.0.1:9092/$ADDRESS/" $config
start $as_gregor $(from_unit ExecStart)
produce
consume

echo log.retention.ms=-1 >>$config
setpriv --reuid nobody gregor reload --pid "$broker" 2>&1 | grep 'may not reload'
reload | grep 'log.retention.ms.*applied'
stop

# An upgrade keeps the settings.
install_package
grep log.retention.ms=-1 $config

# Even a purge keeps the data.
dpkg --no-triggers --purge gregor
test ! -e /usr/bin/gregor
install_package
start $as_gregor $(from_unit ExecStart) --listen "$ADDRESS"
consume
stop

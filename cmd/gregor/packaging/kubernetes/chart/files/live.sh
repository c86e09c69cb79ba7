[ ! -e /dev/shm/stopped ] || exit 0
# Kubernetes restarts the container, which then waits. Failing the probe would take a minute longer.
[ ! -e "/etc/gregor/config/$POD_NAME.stopped" ] || kill 1
exec wget -q -Y off -O /dev/null http://127.0.0.1:9404/health/live

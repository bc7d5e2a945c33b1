#!/bin/sh
# Stands in for `systemctl --user VERB UNIT`, and really runs the unit's command.
set -eu
PATH=/usr/bin:/bin
[ "$1" = --user ]
[ -z "${NO_SESSION:-}" ] || { echo 'no user session' >&2; exit 1; }

case $2 in
  enable | disable) test -f "$3" ;;
  start)
    command=$(sed -n 's/^ExecStart=//p' "$HOME/.config/systemd/user/$3.service")
    flock --no-fork "$HOME/running" sh -c "exec $command" >"$HOME/log" 2>&1 &
    echo $! >"$HOME/pid"
    ;;
  stop)
    flock --nonblock "$HOME/running" true || kill "$(cat "$HOME/pid")"
    flock "$HOME/running" true
    ;;
  status) if flock --nonblock "$HOME/running" true; then exit 3; fi ;;
  *) exit 1 ;;
esac

# For TestBootedSystem. $1 is the archive of muster image build-debian.
set -euxo pipefail
PATH=$PWD/bin:$PATH
instance() { muster instance "$@" --wait --wait-timeout 10m; }
inside() { muster exec dev -- sh -ec "$1"; }
login() { muster ssh dev -- -q -F config "$@"; }
muster image import debian "$1"
ssh-keygen -q -t ed25519 -N '' -f key
printf 'IdentityFile key\nUserKnownHostsFile known\nControlMaster auto\nControlPath shared\nControlPersist 20\n' >config

# Failed user data fails the wait, and the instance keeps running.
printf '#cloud-init\nruncmd: [ls]\n' >ignored
if instance launch --image debian --name other --ssh-key key.pub --user-data ignored 2>said; then exit 1; fi
grep 'user data of instance .* has failed' said
muster logs other | grep 'cloud-init ignores this user data'

printf '#cloud-config\nhostname: mail\nfqdn: mail.corp.example\n' >named
instance launch --persistent --image debian --name dev --ssh-key key.pub --user-data named
[ "$(inside 'hostname; hostname -f')" = $'mail\nmail.corp.example' ]

# ssh reaches this instance although another has the shared connection.
[ "$(muster ssh other -- -q -F config -S shared hostname 2>/dev/null)" = other ]
[ -S shared ]
[ "$(login hostname)" = mail ]
[ "$(login -l debian id -un)" = debian ]
instance terminate other

inside 'su - debian -c "systemctl --user list-units" >/dev/null; systemctl is-system-running'
muster exec dev -- su - debian -c 'setsid sleep 4711 & wait' &
until inside 'pgrep -fx "sleep 4711"'; do kill -0 $!; done
kill -KILL $!
inside 'timeout 60 sh -c "while pgrep -fx \"sleep 4711\"; do sleep 1; done"'
inside 'for dir in /dev/shm /run; do cat /dev/zero 2>&1 >$dir/full | grep "No space"; done; rm /dev/shm/full /run/full'

inside 'hostnamectl set-hostname post; echo search corp.example >>/etc/resolv.conf; echo 127.0.9.9 dev >>/etc/hosts
echo "LABEL=cloudimg-rootfs / ext4 defaults 0 1" >/etc/fstab'
instance rescue dev
instance restart dev
[ "$(inside hostname)" = post ]
inside 'grep corp.example /etc/resolv.conf; getent hosts post; systemctl is-system-running'
[ "$(inside 'grep -w dev /etc/hosts')" = '127.0.9.9 dev' ]

# A unit that hangs keeps the port of sshd closed for two minutes.
muster service register ssh --instance dev --port 22 --publish 2222 --wait
inside 'printf "[Service]\nType=oneshot\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n" \
>/etc/systemd/system/hangs.service; systemctl enable hangs'
instance stop dev
muster instance start dev
began=$SECONDS
until ssh-keyscan -p 2222 127.0.0.1 2>/dev/null; do
	[ $((SECONDS - began)) -lt 600 ]
	sleep 5
done
[ $((SECONDS - began)) -ge 115 ]
muster instance show dev | grep booting

inside 'systemctl stop ssh'
if login true 2>said; then exit 1; fi
grep 'sshd is not installed or does not run' said

set -e
while item=$(redis-cli -h queue blmove todo todo left left 0); do
	echo "INSERT INTO orders VALUES (:'item') ON CONFLICT DO NOTHING" | psql -v ON_ERROR_STOP=1 -v item="$item"
	redis-cli -h queue lpop todo
done

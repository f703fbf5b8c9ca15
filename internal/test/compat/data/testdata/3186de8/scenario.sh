# The recorded cluster of 3186de8, for record.sh: that of 3d51939, with the kinds and keys of checks that only external
# services have, a job with a long TTL, and a lease that has expired.

is_gone() { ! muster service list -o json | jq -e "any(.[]; .name == \"$1\" and .status != \"REMOVED\")"; }

extend_external() {
	local unpublished=(--register none)
	register_external resolver 127.0.0.16 "${unpublished[@]}" --check kind=dns,port=53,query=shop.example,record=TXT,body=v=spf1
	register_external router 127.0.0.17 "${unpublished[@]}" --check kind=ping
	register_external api 127.0.0.18 "${unpublished[@]}" \
		--check name=status,kind=http,path=/status,json.checks.0.status=UP,min-bytes=10,statuses=200-299 \
		--check name=search,kind=http,path=/search,method=POST,request-body=q=shoes,tls,cert-days=30
	register_external weekly 127.0.0.19 "${unpublished[@]}" --check name=ran,kind=ttl,interval=8d
	muster service check weekly ran ok

	register_external consumer 127.0.0.20 --check name=alive,kind=ttl,interval=1s --remove-after 1m
	muster service check consumer alive ok
	wait_for "the lease of consumer expires" is_gone consumer
}

. "$set/../3d51939/scenario.sh"

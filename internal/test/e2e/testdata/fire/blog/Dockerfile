FROM scratch
COPY busybox /bin/sh
CMD ["/bin/sh", "-c", "exec httpd -f -p 8080 -h /pages"]

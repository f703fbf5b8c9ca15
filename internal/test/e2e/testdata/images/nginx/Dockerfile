FROM localhost/debian
COPY root /
COPY nginx.conf /etc/nginx/
RUN echo 'nginx:x:101:101::/nonexistent:/bin/false' >>/etc/passwd && echo 'nginx:x:101:' >>/etc/group \
    && mkdir -p /var/log/nginx /var/lib/nginx /srv/html && echo 'Welcome to nginx' >/srv/html/index.html \
    && ln -s /dev/stdout /var/log/nginx/access.log && ln -s /dev/stderr /var/log/nginx/error.log
VOLUME /srv/html
LABEL org.opencontainers.image.title=nginx
COPY --chmod=755 entrypoint.sh /
ENTRYPOINT ["/entrypoint.sh"]
EXPOSE 80
STOPSIGNAL SIGQUIT
CMD ["nginx", "-g", "daemon off;"]

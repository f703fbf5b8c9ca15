FROM localhost/debian
COPY root /
RUN echo 'postgres:x:999:999::/var/lib/postgresql:/bin/bash' >>/etc/passwd && echo 'postgres:x:999:' >>/etc/group \
    && install -d -o postgres -g postgres -m 3775 /run/postgresql \
    && install -d -o postgres -g postgres -m 1777 /var/lib/postgresql/data
ENV PATH=/usr/lib/postgresql/current/bin:/usr/sbin:/usr/bin:/sbin:/bin PGDATA=/var/lib/postgresql/data
VOLUME /var/lib/postgresql/data
COPY --chmod=755 entrypoint.sh /usr/bin/
ENTRYPOINT ["entrypoint.sh"]
HEALTHCHECK --interval=5s --start-period=3m CMD test -n "$POSTGRES_PASSWORD" && pg_isready -h 127.0.0.1
STOPSIGNAL SIGINT
EXPOSE 5432
CMD ["postgres"]

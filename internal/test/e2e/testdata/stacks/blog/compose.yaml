services:
  wordpress:
    image: wordpress
    restart: always
    ports: ["8000:80"]
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes:
      - ./plugins:/usr/share/wordpress/wp-content/mu-plugins
      - ./uploads:/usr/share/wordpress/wp-content/uploads
    depends_on:
      db: {condition: service_healthy}
  db:
    image: mariadb
    restart: always
    environment:
      MARIADB_DATABASE: wordpress
      MARIADB_USER: wordpress
      MARIADB_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes: ["db:/var/lib/mysql"]
    healthcheck:
      test: mariadb -h 127.0.0.1 -u wordpress -p"$$(cat /run/secrets/db_password)" -e 'SELECT 1'
      interval: 3s
      start_period: 3m
secrets:
  db_password: {file: ./db_password.txt}
volumes:
  db:

<?php
add_action('wp_footer', fn() => print('edition-1'));

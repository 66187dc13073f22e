package io.dlock.stacks.adapter;

import io.r2dbc.spi.ConnectionFactoryOptions;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.r2dbc.autoconfigure.R2dbcConnectionDetails;
import org.springframework.context.annotation.Bean;

/**
 * Lets Spring Boot configure R2DBC for the database of the accounts.
 */
public class R2dbcConfiguration {

	@Bean
	R2dbcConnectionDetails connectionDetails(@Value("${shop.url}") String jdbcUrl) {
		String url = jdbcUrl.replaceFirst("jdbc:(\\w+://)([^?]*).*", "r2dbc:$1dlock@$2?sslMode=disable");
		// MySQL's driver spells the value differently.
		return () -> ConnectionFactoryOptions.parse(url.startsWith("r2dbc:mysql") ? url + "d" : url);
	}

}

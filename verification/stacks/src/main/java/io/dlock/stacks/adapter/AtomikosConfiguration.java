package io.dlock.stacks.adapter;

import java.util.UUID;

import com.atomikos.icatch.jta.UserTransactionManager;
import com.atomikos.jdbc.AtomikosDataSourceBean;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.jdbc.DatabaseDriver;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.DependsOn;
import org.springframework.transaction.jta.JtaTransactionManager;

/**
 * Configures JTA with the transaction manager and the XA pool of Atomikos.
 */
public class AtomikosConfiguration {

	@Bean(initMethod = "init")
	UserTransactionManager atomikos() {
		System.setProperty("com.atomikos.icatch.registered", "true");
		System.setProperty("com.atomikos.icatch.tm_unique_name", "shop");
		// The default of ten seconds is too short for a busy machine.
		System.setProperty("com.atomikos.icatch.default_jta_timeout", "300000");
		return new UserTransactionManager();
	}

	@Bean(initMethod = "init")
	@DependsOn("atomikos")
	AtomikosDataSourceBean dataSource(@Value("${shop.url}") String url) {
		AtomikosDataSourceBean pool = new AtomikosDataSourceBean();
		pool.setUniqueResourceName(UUID.randomUUID().toString());
		pool.setXaDataSourceClassName(DatabaseDriver.fromJdbcUrl(url).getXaDataSourceClassName());
		pool.getXaProperties().setProperty("url", url + "&pinGlobalTxToPhysicalConnection=true");
		pool.setMaxPoolSize(10);
		pool.setLocalTransactionMode(true);
		return pool;
	}

	@Bean
	JtaTransactionManager transactionManager(UserTransactionManager atomikos) {
		return new JtaTransactionManager(atomikos, atomikos);
	}

}
